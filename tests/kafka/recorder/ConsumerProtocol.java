import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.io.IOException;
import java.util.*;
import java.util.stream.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.FencedMemberEpochException;
import org.apache.kafka.common.message.ConsumerGroupHeartbeatRequestData.TopicPartitions;
import org.apache.kafka.coordinator.common.runtime.*;
import org.apache.kafka.coordinator.group.api.assignor.*;
import org.apache.kafka.coordinator.group.assignor.*;
import org.apache.kafka.coordinator.group.modern.*;
import org.apache.kafka.coordinator.group.modern.consumer.*;

/**
 * Generates random test vectors for the consumer protocol from Kafka's own classes, and writes them into a folder. They cover
 * assignments for groups whose members and topics change, and the reconciliation of members toward a target assignment.
 */
public class ConsumerProtocol {
    static final Random random = new Random(848);

    public static void main(String[] arguments) throws IOException {
        String about = "from Kafka's own classes (4.4.0), asked at random by recorder/ConsumerProtocol.java; ids, members and partitions ascend";
        Map<String, Object> assignors = new LinkedHashMap<>(), reconciliation = new LinkedHashMap<>();
        assignors.put("description", "The server side assignors of KIP-848 over several generations, " + about);
        assignors.put("uniform", groups(new UniformAssignor(), 75));
        assignors.put("range", groups(new RangeAssignor(), 50));
        reconciliation.put("description", "The next state of a member (CurrentAssignmentBuilder), " + about);
        reconciliation.put("vectors", Stream.generate(ConsumerProtocol::reconcile).limit(400).toList());
        write(new File(arguments[0], "kip848_assignors_random.json"), assignors);
        write(new File(arguments[0], "kip848_reconciliation_random.json"), reconciliation);
    }

    /** Writes a JSON file with one test vector per line. */
    static void write(File file, Map<String, Object> facts) throws IOException {
        ObjectMapper json = new ObjectMapper();
        StringJoiner fields = new StringJoiner(",\n", "{\n", "\n}\n");
        for (var field : facts.entrySet()) {
            String value = json.writeValueAsString(field.getValue());
            if (field.getValue() instanceof List<?> list) {
                StringJoiner lines = new StringJoiner(",\n", "[\n", "\n]");
                for (Object fact : list) lines.add(json.writeValueAsString(fact));
                value = lines.toString();
            }
            fields.add(json.writeValueAsString(field.getKey()) + ": " + value);
        }
        java.nio.file.Files.writeString(file.toPath(), fields.toString());
    }

    static Uuid id() { return new Uuid(random.nextLong(), random.nextLong()); }

    static <T> List<T> some(Collection<T> of, double share) { return of.stream().filter(x -> random.nextDouble() < share).toList(); }

    /** Returns the partitions by topic, in the order in which they appear in the output. */
    static Map<Uuid, Set<Integer>> ordered(Map<Uuid, ? extends Collection<Integer>> partitions) {
        Map<Uuid, Set<Integer>> all = new LinkedHashMap<>();
        partitions.keySet().stream().sorted(Comparator.comparing(Uuid::toString)).filter(topic -> !partitions.get(topic).isEmpty())
            .forEach(topic -> all.put(topic, new HashSet<>(new TreeSet<>(partitions.get(topic)))));
        return all;
    }

    static Map<String, Object> text(Map<Uuid, ? extends Collection<Integer>> partitions) {
        Map<String, Object> all = new TreeMap<>();
        partitions.forEach((topic, numbers) -> { if (!numbers.isEmpty()) all.put(topic.toString(), new TreeSet<>(numbers)); });
        return all;
    }

    // ---- assignors

    static List<Object> groups(PartitionAssignor assignor, int count) {
        List<Object> facts = new ArrayList<>();
        for (int group = 0; group < count; group++) {
            Map<Uuid, Integer> topics = new TreeMap<>(Comparator.comparing(Uuid::toString));
            for (int i = random.nextInt(4); i >= 0; i--) topics.put(id(), 1 + random.nextInt(random.nextInt(8) == 0 ? 40 : 8));
            boolean same = random.nextBoolean();
            Map<String, Set<Uuid>> wants = new TreeMap<>();
            Map<String, String> instances = new HashMap<>();
            Map<String, Map<Uuid, Set<Integer>>> current = new HashMap<>();
            for (int generation = 0; generation < 4; generation++) {
                if (generation == 0 || random.nextInt(3) > 0) {
                    for (int i = random.nextInt(generation == 0 ? 5 : 2); i >= 0; i--) {
                        String member = "m" + random.nextInt(1000);
                        wants.put(member, new HashSet<>(some(topics.keySet(), 0.6)));
                        if (random.nextInt(4) == 0) instances.put(member, "i" + random.nextInt(1000));
                    }
                } else if (wants.size() > 1) wants.remove(wants.keySet().stream().skip(random.nextInt(wants.size())).findFirst().get());
                if (random.nextInt(3) == 0) topics.replaceAll((topic, partitions) -> partitions + random.nextInt(3));
                if (same) {
                    Set<Uuid> all = new HashSet<>(some(topics.keySet(), generation == 0 ? 1 : 0.9));
                    wants.replaceAll((member, before) -> all);
                }
                facts.add(assign(assignor, same, topics, wants, instances, current));
            }
        }
        return facts;
    }

    static Object assign(PartitionAssignor assignor, boolean same, Map<Uuid, Integer> topics, Map<String, Set<Uuid>> wants,
                         Map<String, String> instances, Map<String, Map<Uuid, Set<Integer>>> current) {
        Map<String, MemberSubscriptionAndAssignmentImpl> members = new HashMap<>();
        Map<Uuid, Map<Integer, String>> owners = new HashMap<>();
        Map<String, Object> described = new TreeMap<>();
        current.keySet().retainAll(wants.keySet());
        wants.forEach((member, subscribed) -> {
            Map<Uuid, Set<Integer>> has = ordered(current.getOrDefault(member, Map.of()));
            has.forEach((topic, numbers) -> numbers.forEach(number -> owners.computeIfAbsent(topic, t -> new HashMap<>()).put(number, member)));
            members.put(member, new MemberSubscriptionAndAssignmentImpl(Optional.empty(), Optional.ofNullable(instances.get(member)), subscribed, new Assignment(has)));
            Map<String, Object> one = new LinkedHashMap<>();
            one.put("topics", subscribed.stream().map(Uuid::toString).sorted().toList());
            if (instances.containsKey(member)) one.put("instanceId", instances.get(member));
            if (!has.isEmpty()) one.put("current", text(has));
            described.put(member, one);
        });
        SubscriptionType type = same ? SubscriptionType.HOMOGENEOUS : SubscriptionType.HETEROGENEOUS;
        GroupAssignment answer = assignor.assign(new GroupSpecImpl(members, type, owners), new SubscribedTopicDescriber() {
            public int numPartitions(Uuid topic) { return topics.getOrDefault(topic, -1); }
            public Set<String> racksForPartition(Uuid topic, int partition) { return Set.of(); }
        });
        Map<String, Object> fact = new LinkedHashMap<>(), assignment = new TreeMap<>();
        answer.members().forEach((member, target) -> {
            current.put(member, new HashMap<>(target.partitions()));
            assignment.put(member, text(target.partitions()));
        });
        fact.put("subscriptionType", same ? "Homogeneous" : "Heterogeneous");
        fact.put("memberIterationOrder", List.copyOf(members.keySet()));
        fact.put("topics", topics.entrySet().stream().collect(Collectors.toMap(e -> e.getKey().toString(), Map.Entry::getValue, (a, b) -> a, TreeMap::new)));
        fact.put("members", described);
        fact.put("assignment", assignment);
        return fact;
    }

    // ---- reconciliation

    record Image(Set<Uuid> topicIds) implements CoordinatorMetadataImage {
        record Topic(Uuid id) implements TopicMetadata {
            public String name() { return id.toString(); }
            public int partitionCount() { return 6; }
            public List<String> partitionRacks(int partition) { return List.of(); }
        }
        public Set<String> topicNames() { return topicIds.stream().map(Uuid::toString).collect(Collectors.toSet()); }
        public Optional<TopicMetadata> topicMetadata(Uuid id) { return topicIds.contains(id) ? Optional.of(new Topic(id)) : Optional.empty(); }
        public Optional<TopicMetadata> topicMetadata(String name) { return topicMetadata(Uuid.fromString(name)); }
        public CoordinatorMetadataDelta emptyDelta() { throw new UnsupportedOperationException(); }
        public long version() { return 1; }
        public boolean isEmpty() { return topicIds.isEmpty(); }
    }

    /** Maps each partition to the epoch in which it was assigned, which is always 1 here. */
    static Map<Uuid, Map<Integer, Integer>> since(Map<Uuid, Set<Integer>> partitions) {
        Map<Uuid, Map<Integer, Integer>> all = new HashMap<>();
        partitions.forEach((topic, numbers) -> { if (!numbers.isEmpty()) all.put(topic, numbers.stream().collect(Collectors.toMap(n -> n, n -> 1))); });
        return all;
    }

    static Map<Uuid, Set<Integer>> numbers(Map<Uuid, Map<Integer, Integer>> partitions) {
        return partitions.entrySet().stream().collect(Collectors.toMap(Map.Entry::getKey, e -> e.getValue().keySet()));
    }

    static Map<String, Object> describe(ConsumerGroupMember member) {
        Map<String, Object> all = new LinkedHashMap<>();
        all.put("state", member.state().name());
        all.put("memberEpoch", member.memberEpoch());
        all.put("previousMemberEpoch", member.previousMemberEpoch());
        all.put("assigned", text(numbers(member.assignedPartitions())));
        all.put("pendingRevocation", text(numbers(member.partitionsPendingRevocation())));
        return all;
    }

    static Object reconcile() {
        Set<Uuid> topics = new LinkedHashSet<>(List.of(id(), id()));
        List<MemberState> states = List.of(MemberState.STABLE, MemberState.UNREVOKED_PARTITIONS, MemberState.UNRELEASED_PARTITIONS, MemberState.UNKNOWN);
        MemberState state = states.get(Math.min(random.nextInt(10) / 3, 3));
        Map<Uuid, Set<Integer>> assigned = new HashMap<>(), revoking = new HashMap<>(), target = new HashMap<>(), reported = new HashMap<>();
        Map<String, Integer> taken = new TreeMap<>();
        for (Uuid topic : topics) {
            List<Integer> all = List.of(0, 1, 2, 3, 4, 5);
            assigned.put(topic, new HashSet<>(some(all, 0.4)));
            target.put(topic, new HashSet<>(random.nextInt(3) == 0 ? assigned.get(topic) : some(all, 0.5)));
            revoking.put(topic, new HashSet<>(state == MemberState.UNREVOKED_PARTITIONS ? some(all, 0.3) : List.of()));
            revoking.get(topic).removeAll(assigned.get(topic));
            reported.put(topic, new HashSet<>(assigned.get(topic)));
            if (random.nextInt(3) == 0) reported.get(topic).addAll(some(revoking.get(topic), 0.5));
            if (random.nextInt(3) == 0) reported.get(topic).removeAll(some(all, 0.7));
            for (int partition : all) {
                boolean has = assigned.get(topic).contains(partition) || revoking.get(topic).contains(partition);
                if (has || random.nextInt(4) == 0) taken.put(topic + "-" + partition, 1);
            }
        }
        if (random.nextInt(8) == 0) reported.clear();
        boolean reports = random.nextInt(3) > 0, changes = random.nextInt(4) == 0;
        int epoch = 5 + random.nextInt(3), targetEpoch = epoch + random.nextInt(4);
        List<String> subscribed = topics.stream().map(Uuid::toString).sorted().skip(changes ? random.nextInt(3) : 0).toList();
        ConsumerGroupMember member = new ConsumerGroupMember.Builder("m").setState(state).setMemberEpoch(epoch).setPreviousMemberEpoch(epoch - random.nextInt(2))
            .setSubscribedTopicNames(subscribed).setAssignedPartitions(since(assigned)).setPartitionsPendingRevocation(since(revoking)).build();
        List<TopicPartitions> owned = reported.entrySet().stream().filter(e -> !e.getValue().isEmpty())
            .map(e -> new TopicPartitions().setTopicId(e.getKey()).setPartitions(List.copyOf(e.getValue()))).toList();
        Map<String, Object> fact = new LinkedHashMap<>();
        fact.put("member", describe(member));
        fact.put("subscribed", subscribed);
        fact.put("subscriptionChanged", changes);
        fact.put("targetEpoch", targetEpoch);
        fact.put("target", text(target));
        fact.put("ownedReported", reports ? text(reported) : null);
        fact.put("partitionsOwnedByOthersEpoch", taken);
        try {
            fact.put("after", describe(new CurrentAssignmentBuilder(member).withMetadataImage(new Image(topics)).withHasSubscriptionChanged(changes)
                .withTargetAssignment(targetEpoch, new Assignment(target)).withOwnedTopicPartitions(reports ? owned : null)
                .withCurrentPartitionEpoch((topic, partition) -> taken.getOrDefault(topic + "-" + partition, -1)).build()));
        } catch (FencedMemberEpochException refused) {
            fact.put("error", refused.getClass().getSimpleName());
        }
        return fact;
    }
}
