// A cluster under test, and the clients that its scenarios share.
import java.util.List;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.impl.MQClientAPIImpl;
import org.apache.rocketmq.client.impl.MQClientManager;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.TopicConfig;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;

class Broker {
  static final int TIMEOUT_MS = 30_000;
  private static final int READ_WRITE = 6;

  final String name;
  final List<String> nameServers;
  final DefaultMQProducer producer;
  final DefaultMQAdminExt admin;
  final String brokerName;
  private final String master;

  Broker(String name, List<String> nameServers) throws Exception {
    this.name = name;
    this.nameServers = nameServers;
    producer = onNode(0, new DefaultMQProducer("shared"));
    producer.setSendMsgTimeout(TIMEOUT_MS);
    producer.start();
    admin = onNode(0, new DefaultMQAdminExt(TIMEOUT_MS));
    admin.start();
    var route = admin.examineTopicRouteInfo("TBW102").getBrokerDatas().get(0);
    brokerName = route.getBrokerName();
    master = route.selectBrokerAddr();
    // An instance stops with its last client, even if another is just starting.
    onNode(1, new DefaultMQProducer("idle")).start();
    onNode(2, new DefaultMQProducer("idle")).start();
  }

  /** Clients of one node share an instance: its threads, connections and client id. */
  <T extends ClientConfig> T onNode(int node, T client) {
    client.setNamesrvAddr(nameServers.get(node % nameServers.size()));
    client.setInstanceName(name + "-" + node);
    client.setClientIP("127.0.0.1");
    client.setPollNameServerInterval(4_000);
    client.setHeartbeatBrokerInterval(5_000);
    client.setMqClientApiTimeout(TIMEOUT_MS);
    return client;
  }

  void createTopic(String topic, int queues) throws Exception {
    // Forty creations at once can time out on a busy machine, and the admin client does not retry.
    synchronized (this) {
      admin.createAndUpdateTopicConfig(master, new TopicConfig(topic, queues, queues, READ_WRITE));
    }
    Wait.value("a route for " + topic, () -> admin.examineTopicRouteInfo(topic));
  }

  /** Sends single requests to a given address. */
  MQClientAPIImpl api() {
    return MQClientManager.getInstance().getOrCreateMQClientInstance(producer).getMQClientAPIImpl();
  }
}
