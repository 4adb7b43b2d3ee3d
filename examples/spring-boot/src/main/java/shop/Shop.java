package shop;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;

/** Places orders, and ships those that it reads. */
@SpringBootApplication
public class Shop {
    private final KafkaTemplate<String, String> template;
    private final BlockingQueue<String> shipped = new LinkedBlockingQueue<>();

    Shop(KafkaTemplate<String, String> template) {
        this.template = template;
    }

    public void place(String order) {
        template.send("orders", order).join();
    }

    public BlockingQueue<String> shipped() {
        return shipped;
    }

    @KafkaListener(topics = "orders", groupId = "shipping")
    void ship(String order) {
        shipped.add(order);
    }
}
