import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes with the Java client and the security settings of each input line. tests/clients/README.md describes the lines. */
public class Secured {
    static String attempt(String bootstrap, String mechanism, String password, String trusted, String own, String seconds) {
        var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", bootstrap, "max.block.ms", 6000));
        settings.put("security.protocol", (mechanism.equals("-") ? "" : "SASL_") + (trusted.equals("-") ? "PLAINTEXT" : "SSL"));
        if (!mechanism.equals("-")) {
            var module = "org.apache.kafka.common.security." + (mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule");
            settings.put("sasl.mechanism", mechanism);
            settings.put("sasl.jaas.config", "%s required username=\"alice\" password=\"%s\";".formatted(module, password));
        }
        if (!trusted.equals("-")) {
            settings.putAll(Map.of("ssl.truststore.location", trusted + "/truststore.p12", "ssl.truststore.password", "changeit"));
        }
        if (!own.equals("-")) {
            settings.putAll(Map.of("ssl.keystore.location", own + "/client.p12", "ssl.keystore.password", "changeit"));
        }
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            long end = System.currentTimeMillis() + 1000 * Long.parseLong(seconds);
            do {
                producer.send(new ProducerRecord<>("orders", "order")).get();
                Thread.sleep(100);
            } while (System.currentTimeMillis() < end);
            return "ok";
        } catch (Exception error) {
            return ("refused " + error + " " + error.getCause()).replace('\n', ' ');
        }
    }

    public static void main(String[] arguments) {
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            var words = lines.nextLine().split(" ");
            System.out.println(attempt(words[0], words[1], words[2], words[3], words[4], words[5]));
        }
    }
}
