import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A sample shop's checkout service: produces orders at a given rate until stdin closes, and consumes the payments that billing.py writes. */
class Checkout {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", arguments[0], "client.id", "checkout", "group.id", "checkout", "auto.offset.reset", "earliest");
        long perSecond = Long.parseLong(arguments[1]);
        CompletableFuture<Void> closing = CompletableFuture.runAsync(() -> new java.util.Scanner(System.in).forEachRemaining(line -> { }));
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
            var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("payments"));
            Set<String> unpaid = new HashSet<>();
            long start = System.nanoTime();
            long orders = 0;
            while (!closing.isDone() || !unpaid.isEmpty()) {
                long due = closing.isDone() ? orders : (System.nanoTime() - start) * perSecond / 1_000_000_000;
                for (; orders < due; orders++) {
                    unpaid.add("order-" + orders);
                    producer.send(new ProducerRecord<>("orders", "customer-" + orders % 8, "order-" + orders));
                }
                for (ConsumerRecord<String, String> payment : consumer.poll(Duration.ofMillis(1))) {
                    unpaid.remove(payment.value());
                }
            }
            System.out.println(orders + " orders are paid");
        }
    }
}
