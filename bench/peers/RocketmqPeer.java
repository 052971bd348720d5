// Starts RocketMQ's name server and one broker in one JVM. Arguments: their two settings files.
import java.net.InetSocketAddress;
import org.apache.rocketmq.broker.BrokerStartup;
import org.apache.rocketmq.namesrv.NamesrvStartup;
import org.apache.rocketmq.store.ha.DefaultHAService;

public class RocketmqPeer {
  /** The replication port binds every interface, and no setting changes that. */
  public static class LoopbackReplication extends DefaultHAService {
    @Override
    public void start() throws Exception {
      int port = defaultMessageStore.getMessageStoreConfig().getHaListenPort();
      var address = AcceptSocketService.class.getDeclaredField("socketAddressListen");
      address.setAccessible(true);
      address.set(acceptSocketService, new InetSocketAddress("127.0.0.1", port));
      super.start();
    }
  }

  public static void main(String[] files) {
    try {
      NamesrvStartup.parseCommandlineAndConfigFile(new String[] {"-c", files[0]});
      var nameServer = NamesrvStartup.start(NamesrvStartup.createNamesrvController());
      var broker = BrokerStartup.createBrokerController(new String[] {"-c", files[1]});
      if (!(broker.getMessageStore().getHaService() instanceof LoopbackReplication)) {
        throw new IllegalStateException("the replication port would not be on loopback");
      }
      broker.start();
      while (nameServer.getRouteInfoManager().pickupTopicRouteData("TBW102") == null) {
        Thread.sleep(50);
      }
      System.out.println("ready");
    } catch (Throwable error) {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }
}
