import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;

/** Tests the cluster with the Java client. This file compiles with every release since 2.8. */
class JavaClient extends Steps {
    record Entry(String key, String value) { }

    static final List<Entry> RECORDS = IntStream.range(0, 1000).mapToObj(i -> new Entry("key-" + i % 10, "value-" + i)).toList();
    static final Duration POLL_TIMEOUT = Duration.ofMillis(50);
    static Admin admin;

    static String newTopic() throws Exception {
        String topic = newName();
        admin.createTopics(List.of(new NewTopic(topic, Optional.of(3), Optional.empty()))).all().get();
        eventually(() -> partitionCount(topic) == 3);
        return topic;
    }

    static int partitionCount(String topic) {
        try (var consumer = new KafkaConsumer<String, String>(config())) {
            return consumer.listTopics().getOrDefault(topic, List.of()).size();
        }
    }

    static void send(Producer<String, String> producer, String topic) throws Exception {
        for (var sent : RECORDS.stream().map(entry -> producer.send(new ProducerRecord<>(topic, entry.key, entry.value))).toList()) {
            sent.get();
        }
    }

    static void write(String topic, Object... config) throws Exception {
        try (var producer = new KafkaProducer<String, String>(config(config))) {
            send(producer, topic);
        }
    }

    static Consumer<String, String> join(String group, String topic, String protocol) {
        var config = config("group.id", group, "enable.auto.commit", false, "isolation.level", "read_committed", "fetch.max.wait.ms", 100);
        config.putAll(protocol.equals("classic") ? Map.of("heartbeat.interval.ms", 500) : Map.of("group.protocol", protocol));
        var consumer = new KafkaConsumer<String, String>(config);
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    interface Poll {
        ConsumerRecords<?, ?> poll(Duration timeout) throws Exception;
    }

    /** Fails unless the consumers together read every record once, and in order by key. */
    static void check(Poll... consumers) throws Exception {
        var read = new ArrayList<Entry>();
        eventually(() -> {
            for (Poll consumer : consumers) {
                consumer.poll(POLL_TIMEOUT).forEach(record -> read.add(new Entry((String) record.key(), (String) record.value())));
            }
            return read.size() >= RECORDS.size();
        });
        read.sort(Comparator.comparing(Entry::key));
        expect(read.equals(RECORDS.stream().sorted(Comparator.comparing(Entry::key)).toList()), "read " + read.size() + " other records");
    }

    static void checkTopic(String topic) throws Exception {
        try (var consumer = join(newName(), topic, "classic")) {
            check(consumer::poll);
        }
    }

    static long committed(String group) throws Exception {
        var offsets = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
        return offsets.values().stream().mapToLong(OffsetAndMetadata::offset).sum();
    }

    static void alter(ConfigResource resource, String name, String value) throws Exception {
        var change = new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
        eventually(() -> admin.describeConfigs(List.of(resource)).all().get().get(resource).get(name).value().equals(value));
    }

    static String topics() throws Exception {
        String topic = newTopic();
        admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(5))).all().get();
        eventually(() -> partitionCount(topic) == 5);
        admin.deleteTopics(List.of(topic)).all().get();
        eventually(() -> !admin.listTopics().names().get().contains(topic));
        return "created, extended and deleted";
    }

    static String configs() throws Exception {
        alter(new ConfigResource(ConfigResource.Type.TOPIC, newTopic()), "retention.ms", "3600000");
        return "retention.ms=3600000";
    }

    static String idempotent() throws Exception {
        String topic = newTopic();
        write(topic);
        checkTopic(topic);
        return RECORDS.size() + " records";
    }

    static String compressed() throws Exception {
        var codecs = List.of("gzip", "snappy", "lz4", "zstd");
        for (String codec : codecs) {
            String topic = newTopic();
            write(topic, "compression.type", codec);
            checkTopic(topic);
        }
        return String.join(", ", codecs);
    }

    /** Copies a topic twice: the first copy is aborted, the second is committed. */
    static String transactions() throws Exception {
        String source = newTopic();
        String target = newTopic();
        String group = newName();
        write(source);
        try (var consumer = join(group, source, "classic");
            var producer = new KafkaProducer<String, String>(config("transactional.id", group))) {
            check(consumer::poll);
            var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
            consumer.assignment().forEach(partition -> offsets.put(partition, new OffsetAndMetadata(consumer.position(partition))));
            producer.initTransactions();
            for (Runnable end : List.<Runnable>of(producer::abortTransaction, producer::commitTransaction)) {
                producer.beginTransaction();
                send(producer, target);
                producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
                end.run();
            }
        }
        checkTopic(target);
        eventually(() -> committed(group) == RECORDS.size());
        return "aborted one copy, committed the other with its offsets";
    }

    /** Two members consume a topic, and a third resumes from their committed offsets. */
    static String shareWork(String protocol) throws Exception {
        String topic = newTopic();
        String group = newName();
        try (var one = join(group, topic, protocol); var other = join(group, topic, protocol)) {
            eventually(() -> {
                one.poll(POLL_TIMEOUT);
                other.poll(POLL_TIMEOUT);
                return one.assignment().size() * other.assignment().size() == 2; // one has two partitions, and the other has one
            });
            write(topic);
            check(one::poll, other::poll);
            one.commitSync();
            other.commitSync();
        }
        expect(committed(group) == RECORDS.size(), "other offsets are committed");
        write(topic);
        try (var last = join(group, topic, protocol)) {
            check(last::poll);
        }
        return "two members, then a third that resumed";
    }

    /** Uses reflection, because older releases have no KafkaShareConsumer. */
    static String shareGroup() throws Exception {
        String topic = newTopic();
        String group = newName();
        alter(new ConfigResource(ConfigResource.Type.valueOf("GROUP"), group), "share.auto.offset.reset", "earliest");
        write(topic);
        var config = config("group.id", group);
        config.remove("auto.offset.reset");
        Class<?> type = Class.forName("org.apache.kafka.clients.consumer.KafkaShareConsumer");
        try (var consumer = (AutoCloseable) type.getConstructor(Map.class).newInstance(config)) {
            type.getMethod("subscribe", Collection.class).invoke(consumer, List.of(topic));
            check(timeout -> (ConsumerRecords<?, ?>) type.getMethod("poll", Duration.class).invoke(consumer, timeout));
            var errors = (Map<?, ?>) type.getMethod("commitSync").invoke(consumer);
            expect(errors.values().stream().allMatch(Optional.empty()::equals), errors.toString());
        }
        return "acknowledged " + RECORDS.size() + " records";
    }

    @SuppressWarnings({"deprecation", "removal"}) // The replacements are missing in older releases.
    static String groups() throws Exception {
        String group = newName();
        admin.alterConsumerGroupOffsets(group, Map.of(new TopicPartition(newTopic(), 2), new OffsetAndMetadata(7))).all().get();
        expect(committed(group) == 7, "another offset is committed");
        expect(admin.listConsumerGroups().all().get().stream().anyMatch(listed -> listed.groupId().equals(group)), "not listed");
        expect(admin.describeConsumerGroups(List.of(group)).all().get().get(group).state().toString().equals("Empty"), "not empty");
        admin.deleteConsumerGroups(List.of(group)).all().get();
        expect(admin.listConsumerGroups().all().get().stream().noneMatch(listed -> listed.groupId().equals(group)), "still listed");
        return "set, listed, described and deleted";
    }

    static long find(TopicPartition partition, OffsetSpec spec) throws Exception {
        return admin.listOffsets(Map.of(partition, spec)).partitionResult(partition).get().offset();
    }

    /** Finds offsets by time, and deletes records. */
    static String offsets() throws Exception {
        var partition = new TopicPartition(newTopic(), 0);
        long hourAgo = System.currentTimeMillis() - 3_600_000;
        try (var producer = new KafkaProducer<String, String>(config())) {
            for (int second = 0; second < 10; second++) {
                producer.send(new ProducerRecord<>(partition.topic(), 0, hourAgo + second * 1000, "key", "value")).get();
            }
        }
        expect(find(partition, OffsetSpec.forTimestamp(hourAgo + 3500)) == 4, "another offset by time");
        admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(6))).all().get();
        expect(find(partition, OffsetSpec.earliest()) == 6 && find(partition, OffsetSpec.latest()) == 10, "other offsets than 6 to 10");
        return "found by timestamp, deleted records";
    }

    static void runThroughFaults() {
        new Thread(Steps::produceInput).start();
        var consumer = new KafkaConsumer<String, String>(config("group.id", faultTopic));
        consumer.subscribe(List.of(faultTopic));
        while (true) {
            consumer.poll(Duration.ofSeconds(1)).forEach(record -> print("read", record.partition(), record.value(), record.offset()));
        }
    }

    public static void main(String[] arguments) throws Exception {
        init(arguments);
        print("client Java", kafkaVersion());
        if (faultTopic != null) {
            runThroughFaults();
        }
        admin = Admin.create(config());
        step("topics", JavaClient::topics);
        step("configs", JavaClient::configs);
        step("idempotent", JavaClient::idempotent);
        step("compressed", JavaClient::compressed);
        step("transactions", JavaClient::transactions);
        step("classic_group", () -> shareWork("classic"));
        // Earlier releases have these two protocols only as previews, or not at all.
        if (kafkaVersion().compareTo("4.0") > 0) {
            step("consumer_group", () -> shareWork("consumer"));
        }
        if (kafkaVersion().compareTo("4.2") > 0) {
            step("share_group", JavaClient::shareGroup);
        }
        step("groups", JavaClient::groups);
        step("offsets", JavaClient::offsets);
        Runtime.getRuntime().halt(0);
    }
}
