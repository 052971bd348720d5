import java.net.URI;
import java.util.concurrent.TimeUnit;
import org.springframework.amqp.AmqpRejectAndDontRequeueException;
import org.springframework.amqp.core.*;
import org.springframework.amqp.rabbit.annotation.EnableRabbit;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.config.SimpleRabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.connection.*;
import org.springframework.amqp.rabbit.core.*;
import org.springframework.context.annotation.*;

/** Spring AMQP listeners on one node and a template on another. Arguments: their URLs. */
@EnableRabbit
public class SpringListener {
  private static final long TIMEOUT_MS = 60_000;

  @Bean
  RabbitAdmin admin(ConnectionFactory connections) {
    return new RabbitAdmin(connections);
  }

  @Bean
  SimpleRabbitListenerContainerFactory rabbitListenerContainerFactory(
      ConnectionFactory connections) {
    var factory = new SimpleRabbitListenerContainerFactory();
    factory.setConnectionFactory(connections);
    return factory;
  }

  @Bean
  Declarables topology() {
    var shop = new TopicExchange("shop");
    var orders = QueueBuilder.durable("orders").quorum()
        .deadLetterExchange("").deadLetterRoutingKey("failed").build();
    var binding = BindingBuilder.bind(orders).to(shop).with("order.*");
    return new Declarables(shop, orders, binding, new Queue("failed"));
  }

  @Bean
  Queue broadcasts() {
    return new AnonymousQueue();
  }

  @RabbitListener(queues = {"orders", "#{broadcasts.name}"})
  public String handle(Message message) {
    var text = new String(message.getBody());
    boolean isRedelivered = message.getMessageProperties().isRedelivered();
    if (text.equals("poison")) throw new AmqpRejectAndDontRequeueException(text);
    if (text.equals("flaky") && !isRedelivered) throw new IllegalStateException(text);
    return text.toUpperCase() + (isRedelivered ? " (redelivered)" : "");
  }

  public static void main(String[] urls) throws Exception {
    var sender = new CachingConnectionFactory(URI.create(urls[0]));
    sender.setPublisherConfirmType(CachingConnectionFactory.ConfirmType.CORRELATED);
    sender.setPublisherReturns(true);
    var template = new RabbitTemplate(sender);
    template.setMandatory(true);
    template.setReplyTimeout(TIMEOUT_MS);
    try (var context = new AnnotationConfigApplicationContext()) {
      context.setClassLoader(SpringListener.class.getClassLoader());
      context.registerBean(
          CachingConnectionFactory.class, () -> new CachingConnectionFactory(URI.create(urls[1])));
      context.register(SpringListener.class);
      context.refresh();
      System.out.println(observe(template, context.getBean(Queue.class).getName()));
    } finally {
      template.destroy();
      sender.destroy();
    }
    // The sender's idle thread pool would keep the JVM alive for a minute.
    System.exit(0);
  }

  private static String observe(RabbitTemplate template, String anonymousQueue) throws Exception {
    var reply = template.convertSendAndReceive("shop", "order.new", "book");
    var retried = template.convertSendAndReceive("shop", "order.new", "flaky");
    var anonymous = template.convertSendAndReceive("", anonymousQueue, "notice");
    template.convertAndSend("shop", "order.new", "poison");
    var failed = template.receive("failed", TIMEOUT_MS);
    var death = failed.getMessageProperties().getXDeathHeader().get(0);
    var unroutable = new CorrelationData();
    template.convertAndSend("shop", "nowhere", "lost", unroutable);
    var confirm = unroutable.getFuture().get(TIMEOUT_MS, TimeUnit.MILLISECONDS);
    return """
        {"replies": ["%s", "%s", "%s"], "death": "%s from %s", "confirmed": %b, "returned": %d}"""
        .formatted(reply, retried, anonymous, death.get("reason"), death.get("queue"),
            confirm.isAck(), unroutable.getReturned().getReplyCode());
  }
}
