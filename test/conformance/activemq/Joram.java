// Runs every test in the Joram jar against the URLs in the arguments, and prints the counts and
// failures. The two connections of a test go to different nodes. It is also Joram's Admin.
import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import java.lang.reflect.Proxy;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.jar.JarFile;
import javax.naming.Context;
import junit.framework.TestResult;
import junit.framework.TestSuite;
import org.apache.activemq.ActiveMQConnection;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.command.ActiveMQQueue;
import org.apache.activemq.command.ActiveMQTopic;
import org.objectweb.jtests.jms.admin.Admin;

public class Joram implements Admin {
  private static String[] urls;
  private static int lookups;
  private static int destinations;

  private final Map<String, Object> bindings = new HashMap<>();

  public static void main(String[] args) throws Exception {
    urls = args;
    var suite = new TestSuite();
    var location = Admin.class.getProtectionDomain().getCodeSource().getLocation();
    try (var jar = new JarFile(new java.io.File(location.toURI()))) {
      for (var entry : Collections.list(jar.entries())) {
        String name = entry.getName().replace('/', '.');
        if (!name.endsWith("Test.class")) continue;
        suite.addTest(new TestSuite(Class.forName(name.replace(".class", ""))));
      }
    }
    var result = new TestResult();
    suite.run(result);
    var failures = Collections.list(result.failures());
    failures.addAll(Collections.list(result.errors()));
    for (var failure : failures) System.out.println("joram failed " + failure);
    int passed = result.runCount() - failures.size();
    System.out.println("joram passed " + passed + " of " + result.runCount());
    Runtime.getRuntime().halt(0);
  }

  public Context createContext() {
    return (Context) Proxy.newProxyInstance(getClass().getClassLoader(),
        new Class<?>[] {Context.class}, (proxy, method, args) -> lookUp((String) args[0]));
  }

  private Object lookUp(String name) {
    if (bindings.containsKey(name)) return bindings.get(name);
    var factory = new ActiveMQConnectionFactory(urls[lookups++ % urls.length]);
    factory.setTrustAllPackages(true);
    // The client accepts lists as properties by default, which JMS forbids.
    factory.setNestedMapAndListEnabled(false);
    return factory;
  }

  // Each test expects empty destinations.
  public void createQueue(String name) {
    bindings.put(name, new ActiveMQQueue(name + destinations++));
  }

  public void createTopic(String name) {
    bindings.put(name, new ActiveMQTopic(name + destinations++));
  }

  public void deleteQueue(String name) {
    try (Connection connection = new ActiveMQConnectionFactory(urls[0]).createConnection()) {
      ((ActiveMQConnection) connection).destroyDestination((ActiveMQQueue) bindings.get(name));
    } catch (JMSException error) {
      throw new IllegalStateException(error);
    }
  }

  public String getName() {
    return "lograft";
  }

  public void deleteTopic(String name) {}

  public void createConnectionFactory(String name) {}

  public void createQueueConnectionFactory(String name) {}

  public void createTopicConnectionFactory(String name) {}

  public void deleteConnectionFactory(String name) {}

  public void deleteQueueConnectionFactory(String name) {}

  public void deleteTopicConnectionFactory(String name) {}

  public void startServer() {}

  public void stopServer() {}

  public void start() {}

  public void stop() {}
}
