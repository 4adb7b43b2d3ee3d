"""Applications for which a report once gave the wrong verdict. `verdicts.py PROGRAM` serves a cluster to each, and checks its verdict."""

import os
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic

CLUSTER = "cluster brokers=3\ntopic orders replicas=1,2,3\ntopic other replicas=1,2,3\n"
CASES = {}


def case(promise, outcome, reason=""):
    return lambda function: CASES.setdefault(function.__name__, (function, promise, outcome, reason))[0]


def command(line):
    urllib.request.urlopen(os.environ["PLAYGROUND_URL"] + "/command", line.encode()).read()


def settings(name, more):
    named = {key.replace("_", "."): value for key, value in more.items()}
    return {"bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"], "client.id": name, "log_level": 0, **named}


def producer(name="p", **more):
    client = Producer(settings(name, more))
    if "transactional_id" in more:
        client.init_transactions()
    return client


def consumer(name="c", topic="orders", **more):
    client = Consumer(settings(name, {"group_id": "g", "auto_offset_reset": "earliest", "enable_auto_commit": False, **more}))
    if topic:
        client.subscribe([topic])
    return client


def write(client, *values, topic="orders"):
    for value in values:
        client.produce(topic, key="k", value=value)
    assert client.flush(30) == 0


def read(client, count, seconds=30):
    """Returns the next `count` records, or those that come in time."""
    records, deadline = [], time.time() + seconds
    while len(records) < count and time.time() < deadline:
        if (record := client.poll(0.05)) and not record.error():
            records.append(record)
    return records


@case("read-once", "BROKEN")
def a_reset_after_an_offset_out_of_range_is_no_seek():
    write(producer(), "a", "b")
    reader = consumer()
    read(reader, 2)
    reader.commit(asynchronous=False)
    command("on Fetch orders from=c error OFFSET_OUT_OF_RANGE")
    assert len(read(reader, 2)) == 2


@case("read-once", "kept")
def a_seek_right_after_a_restart_is_no_lost_commit():
    write(producer(), "a", "b")
    reader = consumer()
    read(reader, 2)
    reader.commit(asynchronous=False)
    reader.close()
    reader = consumer()
    while not reader.assignment():
        read(reader, 1, seconds=1)
    read(reader, 1, seconds=3)
    reader.seek(TopicPartition("orders", 0, 0))
    assert len(read(reader, 2)) == 2


@case("read-within 2s", "NOT TESTED")
def a_consumer_that_is_cut_off_has_not_finished():
    writer, reader = producer(), consumer(topic=None)
    reader.assign([TopicPartition("orders", 0, 0)])
    write(writer, "a")
    read(reader, 2, seconds=3)
    command("isolate c")
    write(writer, "b")
    read(reader, 1, seconds=4)


@case("read-all", "NOT TESTED")
def a_group_that_is_never_admitted_has_not_read_everything():
    command("on JoinGroup audit times=always error COORDINATOR_NOT_AVAILABLE")
    write(producer(), "a")
    refused = consumer("audit", group_id="audit")
    read(consumer(), 1)
    read(refused, 1, seconds=2)


@case("write-within 2s", "BROKEN")
def the_wait_for_the_offsets_of_a_transaction_counts():
    group, writer = consumer(topic=None).consumer_group_metadata(), producer(transactional_id="t")
    command("on TxnOffsetCommit delay response 3s")
    writer.begin_transaction()
    writer.send_offsets_to_transaction([TopicPartition("other", 0, 0)], group)
    write(writer, "a")
    writer.commit_transaction()


@case("write-within 30s", "kept")
def transactional_producers_can_share_a_client_id():
    group = consumer(topic=None).consumer_group_metadata()
    command("on TxnOffsetCommit times=always delay response 50ms")

    def work(writer, topic):
        for number in range(10):
            writer.begin_transaction()
            writer.produce("other", key=topic, value=str(number))
            writer.send_offsets_to_transaction([TopicPartition(topic, 0, 0)], group)
            writer.commit_transaction()

    threads = [threading.Thread(target=work, args=(producer(transactional_id=id, linger_ms=100), id)) for id in ("orders", "other")]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


@case("effect-once", "NOT TESTED")
def equal_outputs_of_two_instances_prove_no_repetition():
    for instance in ("first", "second"):
        write(producer("source"), f"{instance}-a", f"{instance}-b")
        reader, writer = consumer("app"), producer("app", transactional_id=instance)
        for _ in range(2):
            [record] = read(reader, 1)
            writer.begin_transaction()
            writer.produce("other", key="k", value="shipped")
            writer.send_offsets_to_transaction([TopicPartition("orders", 0, record.offset() + 1)], reader.consumer_group_metadata())
            writer.commit_transaction()
        reader.close()


@case("no-aborted-read", "kept")
def the_abort_of_a_zombie_does_not_end_the_transaction_of_its_successor():
    instances = []
    for value in ("old", "new"):
        instances.append(producer(transactional_id="t"))
        instances[-1].begin_transaction()
        write(instances[-1], value)
    try:
        instances[0].abort_transaction(10)
    except KafkaException:
        pass
    instances[1].commit_transaction()
    read(consumer(isolation_level="read_committed"), 1)


@case("stored-once", "NOT TESTED")
def a_copy_in_an_open_transaction_is_no_duplicate_yet():
    for name in ("crashing", "successor"):
        writer = producer(name, transactional_id=name)
        writer.begin_transaction()
        write(writer, "a")
        if name == "crashing":
            command("kill crashing")
    writer.commit_transaction()


@case("key-order", "NOT TESTED")
def a_second_tombstone_is_no_retry_of_the_first():
    writer = producer()
    write(writer, "a", None)
    command("on Produce orders error NOT_ENOUGH_REPLICAS")
    command("slow 1 p latency=100ms")
    writer.produce("orders", key="k", value="b")
    writer.poll(0.03)
    write(writer, None)


@case("read-all", "BROKEN")
def a_group_that_has_read_one_tombstone_can_skip_the_next():
    writer, reader = producer(), consumer()
    write(writer, "a", None, "b")
    read(reader, 3)
    reader.close()
    command("stop 3")
    write(writer, None, "c")
    reader = consumer(topic=None)
    reader.subscribe(["orders"], on_assign=lambda client, _: client.assign([TopicPartition("orders", 0, 4)]))
    read(reader, 1)


@case("write-within 2s", "NOT TESTED")
def a_backlog_in_the_client_is_a_wait():
    writer = producer(max_in_flight=1, batch_num_messages=10)
    write(writer, "first")
    command("slow 1 p latency=250ms")
    write(writer, *map(str, range(70)))


@case("read-once", "kept")
def another_program_can_use_the_client_id_of_a_member_that_has_left():
    write(producer(), "a", "b")
    member = consumer()
    read(member, 2)
    member.commit(asynchronous=False)
    member.close()
    checker = consumer(topic=None, group_id="check")
    checker.assign([TopicPartition("orders", 0, 0)])
    assert len(read(checker, 2)) == 2


@case("effect-once", "NOT TESTED")
def the_unchanged_offset_of_an_idle_partition_proves_no_repetition():
    source, reader = producer("source"), consumer(topic=None)
    reader.subscribe(["orders", "other"])
    command("topic out replicas=1,2,3")
    for instance in ("first", "second"):
        writer = producer(instance, transactional_id=instance)
        for topic in ("orders", "other"):
            write(source, instance, topic=topic)
            read(reader, 1)
            writer.begin_transaction()
            writer.produce("out", value="shipped")
            writer.send_offsets_to_transaction(reader.position(reader.assignment()), reader.consumer_group_metadata())
            writer.commit_transaction()


@case("read-within 20s", "NOT TESTED")
def a_record_in_a_new_partition_waits_only_until_the_test_ends():
    write(producer(), "a")
    reader = consumer()
    read(reader, 1)
    command("partitions orders 2")
    writer = producer("late")
    writer.produce("orders", value="b", partition=1)
    writer.flush(30)
    read(reader, 1, seconds=2)
    reader.close()


@case("read-once", "BROKEN")
def a_second_group_can_use_the_client_id_of_the_first():
    write(producer(), "a")
    for group in ("first", "second", "second"):
        reader = consumer(group_id=group)
        assert read(reader, 1)
        for offset in 1, 0:
            reader.commit(offsets=[TopicPartition("orders", 0, offset)], asynchronous=False)
        reader.close()


@case("read-within 2s", "NOT TESTED")
def a_consumer_whose_fetches_hang_has_not_finished():
    writer, reader = producer(), consumer(topic=None)
    reader.assign([TopicPartition("orders", 0, 0)])
    write(writer, "a")
    read(reader, 2, seconds=3)
    command("on Fetch orders from=c times=always error NOT_LEADER_OR_FOLLOWER")
    read(reader, 1, seconds=1)
    write(writer, "b")
    read(reader, 1, seconds=4)


def read_with_assign(count, seconds=30, **more):
    reader = consumer(topic=None, **more)
    reader.assign([TopicPartition("orders", 0)])
    read(reader, count, seconds)
    return reader


@case("read-once", "NOT TESTED")
def a_consumer_with_assign_can_restart_before_its_first_commit():
    write(producer(), "a", "b")
    read_with_assign(2).close()
    time.sleep(1)
    read_with_assign(2).commit(asynchronous=False)


@case("read-all", "BROKEN")
def the_position_of_a_process_that_got_no_record_counts():
    writer = producer()
    read_with_assign(1, seconds=3, auto_offset_reset="latest").close()
    time.sleep(1)
    write(writer, "missed")
    reader = read_with_assign(1, seconds=3, auto_offset_reset="latest")
    write(writer, "a")
    read(reader, 1)
    reader.commit(asynchronous=False)


@case("read-all", "kept")
def a_first_position_below_the_log_start_is_no_skip():
    write(producer(), "a", "b", "c")
    command("delete-records orders-0 2")
    reader = consumer(topic=None)
    reader.assign([TopicPartition("orders", 0, 0)])
    read(reader, 1)
    reader.commit(asynchronous=False)


@case("read-within 2s", "NOT TESTED")
def a_consumer_behind_an_open_transaction_has_not_finished():
    writer, blocker, reader = producer(), producer("t", transactional_id="t"), consumer(topic=None, isolation_level="read_committed")
    reader.assign([TopicPartition("orders", 0, 0)])
    write(writer, "a")
    read(reader, 2, seconds=2)
    blocker.begin_transaction()
    write(blocker, "open")
    write(writer, "b")
    read(reader, 1, seconds=4)


@case("read-within 3s", "kept")
def a_group_starts_anew_under_the_client_id_of_a_producer():
    writer, first = producer("c"), consumer()
    write(writer, "a")
    read(first, 1)
    first.close()
    second = consumer(group_id="second", auto_offset_reset="latest")
    read(second, 1, seconds=9)
    second.close()


@case("read-once", "BROKEN")
def a_consumer_with_assign_that_finds_no_commit_does_not_seek():
    write(producer(), "a", "b")
    reader = read_with_assign(2)
    reader.commit(asynchronous=False)
    reader.unassign()
    admin = AdminClient(settings("admin", {}))
    admin.delete_consumer_groups(["g"])["g"].result()
    reader.assign([TopicPartition("orders", 0)])
    assert len(read(reader, 2)) == 2


@case("read-once", "kept")
def a_consumer_with_assign_can_look_up_its_commit_and_then_seek():
    write(producer(), "a", "b")
    reader = read_with_assign(2)
    reader.commit(asynchronous=False)
    reader.committed([TopicPartition("orders", 0)])
    reader.seek(TopicPartition("orders", 0, 0))
    assert len(read(reader, 2)) == 2
    write(producer(), "c")
    read(reader, 1)
    [before] = reader.committed([TopicPartition("orders", 0)])
    reader.commit(asynchronous=False)
    reader.seek(before)
    assert len(read(reader, 1)) == 1


@case("read-within 60s", "kept")
def an_earlier_reader_raises_no_doubt_within_the_limit():
    writer = producer()
    write(writer, "a")
    read_with_assign(1, name="peek").close()
    write(writer, "b")
    read_with_assign(2).commit(asynchronous=False)


@case("read-all", "NOT TESTED")
def a_consumer_with_assign_can_restart_under_another_client_id():
    writer = producer()
    read_with_assign(1, seconds=3, name="c-1", auto_offset_reset="latest").close()
    write(writer, "missed")
    reader = read_with_assign(1, seconds=3, name="c-2", auto_offset_reset="latest")
    write(writer, "a")
    read(reader, 1)
    reader.commit(asynchronous=False)


@case("key-order", "NOT TESTED")
def the_delayed_write_of_a_replaced_producer_can_come_last():
    old = producer("old", linger_ms=0)
    write(old, "v0")
    command("on Produce orders from=old delay request 5s")
    old.produce("orders", key="k", value="v1")
    old.poll(0.5)
    write(producer("new"), "v1", "v2")
    old.flush()


@case("read-once", "kept")
def a_seek_after_a_rebalance_is_no_lost_commit():
    write(producer(), "a", "b")
    reader = consumer(heartbeat_interval_ms=200)
    read(reader, 2)
    reader.commit(asynchronous=False)
    other = consumer("d", topic="other", heartbeat_interval_ms=200)
    while not (other.assignment() and reader.assignment()):
        read(other, 1, seconds=0.1)
        read(reader, 1, seconds=0.1)
    read(reader, 1, seconds=3)
    reader.seek(TopicPartition("orders", 0, 0))
    assert len(read(reader, 2)) == 2


def recreate(*topics):
    admin = AdminClient(settings("admin", {}))
    for deletion in admin.delete_topics(list(topics)).values():
        deletion.result()
    for creation in admin.create_topics([NewTopic(topic, 1, 3) for topic in topics]).values():
        creation.result()


def run_pipeline(name, after_abort):
    """Copies three records in a transaction each. With `after_abort`, the first transaction aborts, and that function is called."""
    feed, reader, writer = producer(f"feed-{name}"), consumer(f"c-{name}", group_id=name), producer(name, transactional_id=name)
    for number in range(3):
        feed.produce("orders", key=f"k{number}", value=f"v{number}")
    feed.flush()
    offset = 0
    while offset < 3:
        [record] = read(reader, 1)
        writer.begin_transaction()
        writer.produce("other", key=record.key(), value=record.value().upper())
        writer.flush()
        if after_abort:
            writer.abort_transaction()
            after_abort = after_abort(reader)
            continue
        offset = record.offset() + 1
        writer.send_offsets_to_transaction([TopicPartition("orders", 0, offset)], reader.consumer_group_metadata())
        writer.commit_transaction()
    reader.close()


@case("effect-once", "NOT TESTED", "group second committed past orders-0@0")
def the_output_of_an_earlier_test_does_not_replace_an_aborted_one():
    run_pipeline("first", None)
    recreate("orders", "other")
    run_pipeline("second", lambda reader: None)


@case("effect-once", "kept")
def the_output_of_an_earlier_test_is_not_repeated():
    run_pipeline("first", None)
    recreate("orders", "other")
    run_pipeline("second", lambda reader: reader.seek(TopicPartition("orders", 0, 0)))


@case("effect-once", "NOT TESTED", "group first committed past orders-0@0")
def the_output_of_a_later_test_does_not_replace_an_aborted_one():
    run_pipeline("first", lambda reader: None)
    recreate("orders", "other")
    run_pipeline("second", None)


@case("read-all", "BROKEN")
def records_can_be_deleted_before_the_first_commit_of_a_consumer_with_assign():
    writer = producer()
    write(writer, "a")
    reader = read_with_assign(1)
    reader.pause(reader.assignment())
    time.sleep(2)
    write(writer, "missed", "b")
    command("delete-records orders-0 2")
    reader.resume(reader.assignment())
    assert [record.value() for record in read(reader, 1)] == [b"b"]
    reader.commit(asynchronous=False)


@case("read-within 2s", "NOT TESTED")
def no_record_of_a_new_topic_is_late_for_a_group_that_has_unsubscribed():
    writer, reader = producer(), consumer()
    write(writer, "a")
    read(reader, 1)
    reader.subscribe(["other"])
    write(writer, "b", topic="other")
    read(reader, 1)
    recreate("orders")
    write(producer("q"), "c")
    read(reader, 1, seconds=4)
    reader.close()


def process_one(writer, reader):
    """Copies the next input to the other topic, in a transaction."""
    [record] = read(reader, 1)
    writer.begin_transaction()
    writer.produce("other", value=b"out-" + record.value())
    writer.send_offsets_to_transaction([TopicPartition("orders", 0, record.offset() + 1)], reader.consumer_group_metadata())
    writer.commit_transaction()


def restart_pipeline(while_down, **subscription):
    """Runs a pipeline that has fetched three inputs and processed one, and then runs it again for one more."""
    source, writer, reader = producer(), producer("w", transactional_id="t"), consumer()
    write(source, "a", "b", "c")
    process_one(writer, reader)
    reader.close()
    write(source, "d")
    while_down()
    reader = consumer(topic=None)
    reader.subscribe(["orders"], **subscription)
    process_one(writer, reader)
    reader.close()


@case("effect-once", "kept")
def a_pipeline_fetches_again_what_it_had_fetched_ahead():
    restart_pipeline(lambda: None)


# A correct filter that keeps its buffer has as few outputs as these pipelines, so their omissions are not certain.
@case("effect-once", "NOT TESTED")
def input_that_was_only_fetched_ahead_can_be_deleted():
    restart_pipeline(lambda: command("delete-records orders-0 3"))


@case("effect-once", "NOT TESTED")
def a_pipeline_can_restart_behind_what_it_had_fetched_ahead():
    restart_pipeline(lambda: None, on_assign=lambda reader, _: reader.assign([TopicPartition("orders", 0, 3)]))


@case("read-all", "NOT TESTED")
def a_group_may_not_have_processed_what_it_had_fetched_ahead():
    restart_pipeline(lambda: command("delete-records orders-0 3"))


@case("effect-once", "kept")
def a_consumer_that_drops_its_buffer_keeps_what_it_has_delivered():
    writer, reader, partitions = producer("w", transactional_id="t"), consumer(), [TopicPartition("orders", 0)]
    write(producer(), "a", "b", "c")
    read(reader, 1)
    reader.committed(partitions)
    reader.pause(partitions)
    reader.poll(0.2)
    reader.resume(partitions)
    process_one(writer, reader)


@case("effect-once", "NOT TESTED")
def a_transaction_can_commit_a_position_behind_deleted_input():
    writer, reader = producer("w", transactional_id="t"), consumer()
    write(producer(), "a", "b", "c")
    process_one(writer, reader)
    reader.close()
    command("delete-records orders-0 3")
    reader = consumer()
    read(reader, 1, seconds=8)
    writer.begin_transaction()
    writer.send_offsets_to_transaction([TopicPartition("orders", 0, 3)], reader.consumer_group_metadata())
    writer.commit_transaction()


@case("effect-once", "NOT TESTED")
def a_pipeline_with_assign_may_have_restarted_behind_its_buffer():
    source, writer = producer(), producer("w", transactional_id="t")
    write(source, "a", "b", "c")
    for offset in 0, 3:
        reader = consumer(topic=None)
        reader.assign([TopicPartition("orders", 0, offset)])
        process_one(writer, reader)
        reader.close()
        time.sleep(0.5)
        write(source, f"after {offset}")


@case("read-all", "NOT TESTED")
def records_can_be_deleted_after_a_consumer_has_dropped_its_buffer():
    writer, reader = producer(), consumer()
    write(writer, "a", "b", "c")
    read(reader, 1)
    reader.pause(reader.assignment())
    read(reader, 1, seconds=1)
    command("delete-records orders-0 3")
    write(writer, "d")
    reader.resume(reader.assignment())
    assert [record.value() for record in read(reader, 1)] == [b"d"]


@case("read-once", "NOT TESTED")
def a_running_consumer_can_fetch_again_what_it_has_dropped():
    reader = consumer()
    write(producer(), "a", "b", "c")
    read(reader, 1)
    reader.pause(reader.assignment())
    read(reader, 1, seconds=1)
    reader.resume(reader.assignment())
    assert [record.value() for record in read(reader, 2)] == [b"b", b"c"]


@case("read-once", "NOT TESTED")
def a_successor_can_fetch_what_a_closed_consumer_has_dropped():
    write(producer(), "a", "b", "c")
    for name, value in ("first", b"a"), ("second", b"b"):
        reader = consumer(name)
        [record] = read(reader, 1)
        assert record.value() == value
        reader.commit(record, asynchronous=False)
        reader.close()


@case("read-once", "BROKEN")
def a_consumer_that_crashes_before_its_commit_reads_again():
    writer, reader = producer(), consumer("first")
    write(writer, "a")
    reader.commit(read(reader, 1)[0], asynchronous=False)
    reader.close()
    write(writer, "b")
    subprocess.run([sys.executable, __file__, "--case", "crash_after_a_read"], check=True)
    assert [record.value() for record in read(consumer("third"), 1)] == [b"b"]


@case("read-once", "NOT TESTED")
def a_reset_after_a_crash_does_not_make_a_dropped_fetch_a_repeat():
    write(producer(), "a", "b")
    subprocess.run([sys.executable, __file__, "--case", "crash_after_a_read"], check=True)
    time.sleep(7)
    command("reset g orders-0@0")
    time.sleep(1)
    for name in "third", "fourth":
        reader = consumer(name)
        reader.commit(read(reader, 1)[0], asynchronous=False)
        reader.close()


@case("write-within 1s", "NOT TESTED")
def a_producer_can_give_up_on_a_topic_that_does_not_exist():
    write(producer(), "a")
    write(producer("misspelt", allow_auto_create_topics=False, message_timeout_ms=4000), "b", topic="ordres")


def run_first_test(**more):
    """Writes a record to `orders`, reads and commits it, and closes the consumer."""
    write(producer(), "a")
    reader = consumer(**more)
    reader.commit(read(reader, 1)[0], asynchronous=False)
    reader.close()


@case("read-all", "NOT TESTED")
def a_refused_member_of_a_known_group_has_not_read_its_topic():
    run_first_test(group_protocol="consumer")
    write(producer(), "b", topic="other")
    assert not read(consumer("refused", "other", group_protocol="consumer", group_remote_assignor="unknown"), 1, seconds=2)


@case("read-all", "NOT TESTED")
def a_refused_member_has_not_read_a_topic_that_reuses_a_name():
    run_first_test()
    admin = AdminClient(settings("admin", {}))
    admin.delete_topics(["orders"])["orders"].result()
    admin.create_topics([NewTopic("orders", 1, 3)])["orders"].result()
    write(producer("second"), "b")
    assert not read(consumer(session_timeout_ms=1000, heartbeat_interval_ms=300), 1, seconds=3)


@case("read-all", "NOT TESTED")
def a_deleted_group_need_not_read_a_new_partition():
    run_first_test()
    admin = AdminClient(settings("admin", {}))
    admin.delete_consumer_groups(["g"])["g"].result()
    admin.create_partitions([NewPartitions("orders", 2)])["orders"].result()
    time.sleep(1)
    writer = producer("second")
    writer.produce("orders", value="b", partition=1)
    writer.flush()
    assert not read(consumer(auto_offset_reset="latest"), 1, seconds=5)


def crash_after_a_read():
    assert read(reader := consumer("second", session_timeout_ms=6000, heartbeat_interval_ms=1000), 1)
    os._exit(0)


def replay(*values):
    write(producer(), "created", "paid")
    command("stop 3")
    write(producer("successor"), *values)


@case("key-order", "NOT TESTED")
def a_replay_can_leave_a_key_with_an_old_value():
    replay("created")


@case("key-order", "kept")
def a_complete_replay_leaves_a_key_with_its_latest_value():
    replay("created", "paid")


@case("key-order", "NOT TESTED")
def a_refused_record_leaves_a_gap():
    command("on Produce orders nth=2 error INVALID_RECORD")
    writer = producer()
    for value in "abc":
        write(writer, value)


@case("key-order", "NOT TESTED")
def a_replay_can_leave_a_key_deleted():
    write(producer(), "created", None, "created again")
    command("stop 3")
    write(producer("successor"), "created", None)


def check(name):
    _, promise, outcome, reason = CASES[name]
    with tempfile.TemporaryDirectory() as folder:
        scenario = Path(folder, "scenario.txt")
        scenario.write_text(f"{CLUSTER}promise {promise}\n")
        words = [sys.argv[1], "serve", scenario, "--page", "0", "--", sys.executable, __file__, "--case", name]
        report = subprocess.run(words, capture_output=True, text=True, env={**os.environ, "TMPDIR": folder})
    is_right = f"\n  {outcome} " in report.stdout and reason in report.stdout and "The command" not in report.stdout
    print(f"ok     {name}" if is_right else f"WRONG  {name}: expected {outcome} {reason}\n{report.stdout}{report.stderr}", flush=True)
    return is_right


if sys.argv[1] == "--case":
    globals()[sys.argv[2]]()
    os._exit(0)  # Like a crash, so that no client leaves its group or ends its transaction.
with ThreadPoolExecutor(4) as pool:
    sys.exit(0 if all(list(pool.map(check, CASES))) else 1)
