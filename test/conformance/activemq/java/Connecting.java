// Negotiation, logins, and what lograft refuses.
import jakarta.jms.*;
import java.io.FileInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.Map;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.TrustManagerFactory;
import javax.transaction.xa.XAResource;
import org.apache.activemq.ActiveMQSslConnectionFactory;
import org.apache.activemq.ActiveMQXAConnectionFactory;

class Connecting {
  static final Map<String, Scenario.Body> ALL = Map.of(
      "client-id", Connecting::clientId,
      "keep-alive", Connecting::keepAlive,
      "version-10", s -> version(s, 10),
      "version-9", s -> version(s, 9),
      "xa", Connecting::xa,
      "secured", Connecting::secured);

  static void clientId(Scenario s) throws Exception {
    Connection first = s.connect("");
    first.setClientID(s.id);
    s.noteFailure("taken", () -> {
      var factory = new org.apache.activemq.ActiveMQConnectionFactory(s.url());
      factory.createConnection().setClientID(s.id);
    });
    first.close();
    s.noteFailure("free", () -> s.connect("").setClientID(s.id));
  }

  static void keepAlive(Scenario s) throws Exception {
    Session session = s.session(Session.AUTO_ACKNOWLEDGE,
        "wireFormat.maxInactivityDuration=5000&wireFormat.maxInactivityDurationInitalDelay=1000");
    MessageConsumer consumer = session.createConsumer(s.queue);
    Thread.sleep(12_000);
    s.send(s.queue, "a");
    s.note("after a silence", Scenario.take(consumer, 1));
  }

  static void version(Scenario s, int version) {
    var factory = new org.apache.activemq.ActiveMQConnectionFactory(
        s.url() + "?wireFormat.version=" + version);
    try {
      Connection connection = factory.createConnection();
      connection.start();
      s.send(s.queue, "a");
      Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
      s.note("received", Scenario.take(session.createConsumer(s.queue), 1));
      connection.close();
    } catch (JMSException error) {
      s.note("refused", error.getMessage());
    }
  }

  static void xa(Scenario s) throws Exception {
    XAConnection connection = new ActiveMQXAConnectionFactory(s.url()).createXAConnection();
    XAResource resource = connection.createXASession().getXAResource();
    s.noteFailure("recover", () -> resource.recover(XAResource.TMSTARTRSCAN));
    connection.close();
  }

  static void secured(Scenario s) throws Exception {
    for (String listener : new String[] {"password", "certificate"}) {
      try (Connection connection = tls(listener).createConnection("app", "a long password")) {
        connection.start();
        Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
        session.createProducer(s.queue).send(session.createTextMessage("a"));
        Message message = Scenario.next(session.createConsumer(s.queue));
        s.note(listener, message.getStringProperty("JMSXUserID"));
        s.noteFailure("denied", () -> session.createProducer(session.createQueue("private")));
      }
    }
    s.noteFailure("wrong password", () -> tls("password").createConnection("app", "no").start());
  }

  private static ConnectionFactory tls(String listener) throws Exception {
    Certificate certificate = certificate("cert");
    String pem = Files.readString(Path.of(System.getProperty("secured.key")));
    byte[] der = Base64.getMimeDecoder().decode(pem.replaceAll("-----.*-----", ""));
    var key = KeyFactory.getInstance(certificate.getPublicKey().getAlgorithm())
        .generatePrivate(new PKCS8EncodedKeySpec(der));
    char[] secret = "unused".toCharArray();
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    store.setCertificateEntry("ca", certificate("ca"));
    store.setKeyEntry("client", key, secret, new Certificate[] {certificate});
    var keys = KeyManagerFactory.getInstance("SunX509");
    keys.init(store, secret);
    var trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(store);
    var factory = new ActiveMQSslConnectionFactory(System.getProperty("secured." + listener));
    factory.setKeyAndTrustManagers(keys.getKeyManagers(), trust.getTrustManagers(), null);
    return factory;
  }

  private static Certificate certificate(String name) throws Exception {
    try (var file = new FileInputStream(System.getProperty("secured." + name))) {
      return CertificateFactory.getInstance("X.509").generateCertificate(file);
    }
  }
}
