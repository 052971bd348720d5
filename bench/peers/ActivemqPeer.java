// Starts one ActiveMQ broker with KahaDB and the scheduler, on loopback and without JMX.
// Arguments: data directory, then the ports of OpenWire, STOMP and MQTT.
import java.util.List;
import org.apache.activemq.broker.BrokerService;
import org.apache.activemq.broker.region.policy.PolicyEntry;
import org.apache.activemq.broker.region.policy.PolicyMap;

public class ActivemqPeer {
  private static final String[] SCHEMES = {"tcp", "stomp", "mqtt"};

  public static void main(String[] args) {
    try {
      var broker = new BrokerService();
      broker.setDataDirectory(args[0]);
      broker.setUseJmx(false);
      broker.setSchedulerSupport(true);
      // Priorities are off by default, and only the conformance tests use them.
      var prioritized = new PolicyEntry();
      prioritized.setQueue("priority.>");
      prioritized.setPrioritizedMessages(true);
      var policies = new PolicyMap();
      policies.setPolicyEntries(List.of(prioritized));
      broker.setDestinationPolicy(policies);
      for (int i = 0; i < SCHEMES.length; i++) {
        broker.addConnector(SCHEMES[i] + "://127.0.0.1:" + args[1 + i]);
      }
      broker.start();
      System.out.println("ready");
      broker.waitUntilStopped();
    } catch (Throwable error) {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }
}
