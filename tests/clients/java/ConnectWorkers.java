import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.stream.IntStream;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.cli.ConnectDistributed;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.sink.*;
import org.apache.kafka.connect.source.*;
import org.apache.kafka.connect.storage.StringConverter;

/** Runs two Kafka Connect workers in distributed mode, with an exactly-once source and a sink. Each connector has two tasks. */
public class ConnectWorkers extends Steps {
    /** The source's external system: how many numbers there are for each partition. */
    static final AtomicIntegerArray available = new AtomicIntegerArray(PARTITIONS);
    static final ObjectMapper json = new ObjectMapper();
    static final HttpClient http = HttpClient.newHttpClient();

    public static class Source extends SourceConnector {
        @Override public String version() { return "1"; }
        @Override public ConfigDef config() { return new ConfigDef(); }
        @Override public void start(Map<String, String> config) { }
        @Override public void stop() { }
        @Override public Class<? extends Task> taskClass() { return NumberWriter.class; }
        @Override public ExactlyOnceSupport exactlyOnceSupport(Map<String, String> config) { return ExactlyOnceSupport.SUPPORTED; }

        @Override
        public List<Map<String, String>> taskConfigs(int tasks) {
            return IntStream.range(0, tasks).mapToObj(task -> Map.of("task", "" + task, "tasks", "" + tasks)).toList();
        }
    }

    /** Writes the numbers of its share of the partitions. After a restart, it resumes from the source offsets that Connect has stored. */
    public static class NumberWriter extends SourceTask {
        final Map<Integer, Integer> next = new HashMap<>();

        @Override public String version() { return "1"; }
        @Override public void stop() { }

        @Override
        public void start(Map<String, String> config) {
            int tasks = Integer.parseInt(config.get("tasks"));
            for (int partition = Integer.parseInt(config.get("task")); partition < PARTITIONS; partition += tasks) {
                var offset = context.offsetStorageReader().offset(Map.of("partition", partition));
                next.put(partition, offset == null ? 0 : ((Number) offset.get("number")).intValue() + 1);
            }
        }

        @Override
        public List<SourceRecord> poll() throws InterruptedException {
            Thread.sleep(50);
            var records = new ArrayList<SourceRecord>();
            next.replaceAll((partition, number) -> {
                for (; number < available.get(partition); number++) {
                    records.add(new SourceRecord(Map.of("partition", partition), Map.of("number", number),
                        faultTopic, partition, Schema.STRING_SCHEMA, "" + number));
                }
                return number;
            });
            return records;
        }

        @Override
        public void commitRecord(SourceRecord record, RecordMetadata metadata) {
            print("acked", record.kafkaPartition(), record.value());
        }
    }

    public static class Sink extends SinkConnector {
        @Override public String version() { return "1"; }
        @Override public ConfigDef config() { return new ConfigDef(); }
        @Override public void start(Map<String, String> config) { }
        @Override public void stop() { }
        @Override public Class<? extends Task> taskClass() { return NumberReader.class; }
        @Override public List<Map<String, String>> taskConfigs(int n) { return Collections.nCopies(n, Map.of("topics", faultTopic)); }
    }

    public static class NumberReader extends SinkTask {
        @Override public String version() { return "1"; }
        @Override public void start(Map<String, String> config) { }
        @Override public void stop() { }

        @Override
        public void put(Collection<SinkRecord> records) {
            records.forEach(record -> print("read", record.kafkaPartition(), record.value(), record.kafkaOffset()));
        }
    }

    /** Starts a worker, and returns the address of its REST API. */
    static URI startWorker() {
        var config = new HashMap<>(Map.of(
            "bootstrap.servers", bootstrap, "group.id", "connect-workers", "listeners", "http://127.0.0.1:0",
            "key.converter", StringConverter.class.getName(), "value.converter", StringConverter.class.getName(),
            "exactly.once.source.support", "enabled", "consumer.isolation.level", "read_committed",
            // Scanning the class path for plugins takes many seconds.
            "plugin.discovery", "service_load"));
        List.of("config", "offset", "status").forEach(kind -> config.put(kind + ".storage.topic", "connect-" + kind));
        return new ConnectDistributed().startConnect(config).rest().serverUrl();
    }

    static HttpResponse<String> request(HttpRequest.Builder request) throws Exception {
        return http.send(request.header("Content-Type", "application/json").build(), HttpResponse.BodyHandlers.ofString());
    }

    static void create(URI worker, String name, Map<String, String> config) throws Exception {
        var body = HttpRequest.BodyPublishers.ofString(json.writeValueAsString(config));
        eventually(() -> {
            var response = request(HttpRequest.newBuilder(worker.resolve("connectors/" + name + "/config")).PUT(body));
            System.err.println(response.body());
            return response.statusCode() < 300; // A worker refuses changes during a rebalance.
        });
    }

    /** Whether all four tasks run, and both workers have some. Fails if a connector or a task has failed. */
    static boolean areTasksRunning(URI worker) throws Exception {
        JsonNode status = json.readTree(request(HttpRequest.newBuilder(worker.resolve("connectors?expand=status"))).body());
        expect(!status.findValuesAsText("state").contains("FAILED"), status.toString());
        var workers = new ArrayList<String>();
        for (JsonNode tasks : status.findValues("tasks")) {
            for (JsonNode task : tasks) {
                if (task.get("state").asText().equals("RUNNING")) {
                    workers.add(task.get("worker_id").asText());
                }
            }
        }
        return workers.size() == 4 && new HashSet<>(workers).size() == 2;
    }

    public static void main(String[] arguments) throws Exception {
        init(arguments);
        URI first = startWorker();
        URI second = startWorker();
        create(first, "source", Map.of("connector.class", Source.class.getName(), "tasks.max", "2", "exactly.once.support", "required"));
        create(second, "sink", Map.of("connector.class", Sink.class.getName(), "tasks.max", "2", "topics", faultTopic));
        while (!areTasksRunning(first)) {
            Thread.sleep(200);
        }
        print("client Kafka Connect", kafkaVersion() + ": two workers, an exactly-once source and a sink");
        new Thread(() -> forEachRecord((partition, number) -> available.set(partition, Integer.parseInt(number) + 1))).start();
        while (true) {
            areTasksRunning(first);
            Thread.sleep(500);
        }
    }
}
