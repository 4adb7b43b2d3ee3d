"""Finds harm in what clients saw and in the final logs, as Jepsen's Kafka workload does. Every record has a unique value."""

from collections import defaultdict
from dataclasses import dataclass, field
from itertools import combinations

NO_ANSWER = "a commit got no answer"


@dataclass
class Send:
    producer: str
    partition: int
    key: str
    value: str
    sent: int = 0  # The step at which it was sent; 0 if it may be older than the groups.
    pending: int = -1  # A step at which it had no result yet.
    answered: int = 0  # A step by which it had one.
    offset: int | None = None  # Set if it was acknowledged.
    failed: bool = False
    refused: bool = False  # `send` threw an exception, so the application never committed it.
    unseen_ack: bool = False  # A broker may have acknowledged it, after the application had got an error.
    transaction: str | None = None  # "committed", "aborted", "abandoned" without an end, or "unknown" if the commit got no answer.


@dataclass(frozen=True)
class Read:
    group: str
    read_committed: bool
    partition: int
    offset: int
    value: str


@dataclass
class History:
    sends: list = field(default_factory=list)  # In the order in which they were sent.
    reads: list = field(default_factory=list)
    logs: dict = field(default_factory=dict)  # Partition: {offset: value, "COMMIT" or "ABORT"}. One transactional id writes to each.
    deleted: list = field(default_factory=list)  # The parts of logs that `delete-records` removed, in the same form.
    starts: dict = field(default_factory=dict)  # (group, partition): its first position.
    possible_rereads: dict = field(default_factory=dict)  # Value: why a group may have got it again, although `reads` has it once.
    moved: set = field(default_factory=set)  # Each (group, partition) whose position a seek or a reset has changed.
    share_groups: set = field(default_factory=set)  # Kafka promises them no order (KIP-932).
    prefetches: bool = False  # Whether a consumer can fetch records that the application never gets.


@dataclass
class Finding:
    checked: int  # The number of records that the promise applies to.
    harmed: set  # Their values.
    unseen: int = 0  # How many more the cluster may count.
    undecided: dict = field(default_factory=dict)  # Value: why the clients can't tell whether it was harmed.
    unread: set = field(default_factory=set)  # The values that a group has not reached.
    exposed: set = field(default_factory=set)  # The aborted values that a COMMIT marker follows in the log.
    invented: set = field(default_factory=set)  # The missing values whose ack had no offset, so no broker gave it.


def check(history):
    """Returns a Finding for each promise."""
    sends = {send.value: send for send in history.sends}
    copies, marker = {}, {}  # Each value's offsets, and the first marker after it.
    for log in [*history.deleted, *history.logs.values()]:
        following = None
        for offset, value in sorted(log.items(), reverse=True):
            if value in ("COMMIT", "ABORT"):
                following = value
            else:
                copies.setdefault(value, set()).add(offset)
                marker[value] = following if sends[value].transaction else None
    # Deleted records come first, in the order of the deletions, even if their offsets are used again.
    deletion = {value: number for number, log in reversed(list(enumerate(history.deleted))) for value in log.values()}
    first_copy = {value: (deletion.get(value, len(history.deleted)), min(offsets)) for value, offsets in copies.items()}
    last_copy = {value: (deletion.get(value, len(history.deleted)), max(offsets)) for value, offsets in copies.items()}
    # An ABORT marker doesn't settle an unanswered commit: a COMMIT marker before it may have been lost.
    # Nor does a COMMIT marker, in a partition that has lost records.
    damaged = {send.partition for value, send in sends.items() if send.offset is not None and value not in copies}
    is_settled = lambda send: marker.get(send.value) == "COMMIT" and send.partition not in damaged
    unknown = {value for value, send in sends.items() if send.transaction == "unknown" and not is_settled(send)}
    aborted = {value for value, send in sends.items() if send.transaction in ("aborted", "abandoned")}
    # A committed record is of no use if its marker was lost and a later one aborts it.
    stored = {value for value in copies if value not in aborted and marker[value] != "ABORT"}
    acked = {value for value, send in sends.items() if send.offset is not None} - aborted
    read = {read.value for read in history.reads} - aborted
    read_committed = {read.value for read in history.reads if read.read_committed}
    uncommitted = aborted | unknown | {value for value in stored if sends[value].refused}
    hanging = sum(sends[value].transaction == "abandoned" or marker[value] != "ABORT" for value in aborted & copies.keys())
    inferred = {value for value in acked & stored if sends[value].offset < 0}  # librdkafka infers these acks from later ones.
    unseen_acks = sum(send.unseen_ack for send in history.sends) + len(inferred)

    def finding(checked, harmed, unseen=0):
        undecided = dict.fromkeys(harmed & unknown, NO_ANSWER)
        return Finding(len(checked - unknown), harmed - unknown, unseen + len(checked & unknown), undecided)

    findings = {
        "nothing-lost": finding(acked - inferred, acked - stored, unseen_acks),
        "nothing-read-lost": finding(read, read - stored, len(sends.keys() - read) if history.prefetches else 0),
        "stored-once": finding(stored, {f"{value}@{offset}" for value in stored for offset in sorted(copies[value])[1:]}, hanging),
        "key-order": key_order(history, {value: first_copy[value] for value in stored}, last_copy, acked, aborted | unknown - stored),
        "read-all": read_all(history, sends, copies, stored, acked, unknown, len(read)),
        "read-once": read_once(history, copies, aborted | unknown),
        "no-aborted-read": finding(uncommitted, read_committed & uncommitted),
    }
    add_harm_of_lost_copies(history, sends, copies, findings)
    add_harm_after_truncation(history, sends, copies, stored, findings)
    add_harm_before_deletion(history, sends, copies, stored, findings)
    findings["no-aborted-read"].exposed = {value for value in aborted & copies.keys() if marker[value] == "COMMIT"}
    if history.prefetches:
        findings["nothing-read-lost"].undecided |= dict.fromkeys(acked - stored - read, "a lost record may have been fetched")
    findings["nothing-lost"].invented = findings["read-all"].invented = {value for value in acked - stored if sends[value].offset < 0}
    return findings


def add_harm_of_lost_copies(history, sends, copies, findings):
    """A lost copy that was read can be a duplicate, or out of order. The clients can't tell whether the log held it together with the
    other record, because offsets are used again after a loss."""
    offsets = defaultdict(set, {value: set(at) for value, at in copies.items()})
    lost = {(read.value, read.offset) for read in history.reads if read.offset not in copies.get(read.value, ())}
    for value, offset in lost:
        offsets[value].add(offset)
    for value, offset in lost:
        send = sends[value]
        if min(offsets[value]) < offset:
            findings["stored-once"].undecided[value] = "a lost copy was read, and another had a lower offset"
        later = history.sends[history.sends.index(send) + 1 :]
        same_key = (other for other in later if (other.producer, other.partition, other.key) == (send.producer, send.partition, send.key))
        if any(min(offsets[other.value], default=offset) < offset for other in same_key):
            findings["key-order"].undecided[value] = "a lost record was read, and a later one had a lower offset"
    for earlier, later in combinations(history.sends, 2):
        if (earlier.producer, earlier.partition, earlier.key) == (later.producer, later.partition, later.key):
            if any(value == later.value and offset <= min(offsets[earlier.value], default=-1) for value, offset in lost):
                findings["key-order"].undecided[earlier.value] = "a lost record was read, and an earlier one had no lower offset"


def add_harm_after_truncation(history, sends, copies, stored, findings):
    """A group that has read lost records can keep its position, pass first copies, and get their duplicates after later records."""
    number = {value: number for number, value in enumerate(sends)}
    lost_reads = (read for read in history.reads if read.value not in copies and read.group not in history.share_groups)
    for reader in {(read.group, read.partition) for read in lost_reads} - history.moved:
        values = dict.fromkeys(read.value for read in history.reads if (read.group, read.partition) == reader and read.value in stored)
        for first, second in combinations(values, 2):
            if (sends[first].producer, sends[first].key) == (sends[second].producer, sends[second].key) and number[second] < number[first]:
                findings["key-order"].harmed.add(second)


def add_harm_before_deletion(history, sends, copies, stored, findings):
    """If the copy that was acknowledged or read is lost, and `delete-records` has removed the only other one, the record is lost unless
    that deletion came last. The clients don't see when a copy was lost."""
    deleted = stored - {value for log in history.logs.values() for value in log.values()}
    seen = {
        "nothing-lost": [(value, sends[value].offset) for value in deleted if sends[value].offset is not None],
        "nothing-read-lost": [(read.value, read.offset) for read in history.reads if read.value in deleted],
    }
    for promise, positions in seen.items():
        for value in {value for value, offset in positions if offset >= 0 and offset not in copies[value]}:
            findings[promise].undecided[value] = "one copy was deleted on purpose, and another was lost"


def key_order(history, first_copy, last_copy, acked, aborted):
    found, by_key = Finding(len(first_copy), set()), defaultdict(list)
    for send in history.sends:
        if send.value not in aborted:
            by_key[send.producer, send.partition, send.key].append(send)
    if all(sum(send.value in first_copy for send in sends) < 2 for sends in by_key.values()):
        found.checked, found.unseen = 0, len(aborted)  # An aborted record that has no marker can still count in a report.
    for values in ([send.value for send in sends if send.key and send.value in first_copy] for sends in by_key.values()):
        final = max(values, key=last_copy.get, default=None)
        if values and final != values[-1] and values[-1] in acked:  # The key ends with an outdated value.
            found.harmed.add(final)
        elif values and final != values[-1] and first_copy[final] != last_copy[final]:
            found.undecided[final] = "a duplicate follows a later record whose ack the client did not see"
    for earlier, later in (pair for sends in by_key.values() for pair in combinations(sends, 2)):
        if earlier.value in first_copy:
            if later.value in first_copy and first_copy[later.value] < first_copy[earlier.value]:
                found.harmed.add(earlier.value)
        elif earlier.failed and later.value in acked and later.sent < earlier.answered:
            if later.value not in first_copy:
                found.undecided[earlier.value] = "the record after a gap is missing too"
            elif later.sent <= earlier.pending:
                found.harmed.add(earlier.value)
            else:
                found.undecided[earlier.value] = "a send failed, perhaps before the next was made"
    return found


def read_all(history, sends, copies, stored, acked, unknown, read_count):
    found = Finding(read_count, set())
    for (group, partition), start in history.starts.items():
        reads = [read for read in history.reads if (read.group, read.partition) == (group, partition)]
        reached = max((read.offset for read in reads if read.offset in copies.get(read.value, ())), default=-1)
        for value in (value for value in (stored | acked) - {read.value for read in reads} if sends[value].partition == partition):
            offsets = copies[value] if value in stored else {sends[value].offset}
            if not sends[value].sent and max(offsets) < start:
                continue
            if value in unknown:
                found.undecided[value] = NO_ANSWER
            elif value not in stored or min(offsets) < reached:
                found.harmed.add(value)
            else:
                found.unread.add(value)
    return found


def read_once(history, copies, aborted):
    found, earlier = Finding(len(history.reads), set(), undecided=dict(history.possible_rereads)), defaultdict(set)
    for read in history.reads:
        offsets = earlier[read.group, read.value]
        # The two copies of a duplicate are two records, unless the log has lost the first before it stored the second.
        stored = copies.get(read.value, set())
        follows_lost_copy = any(read.offset in stored or read.offset < first for first in offsets - stored)
        if (read.group, read.partition) in history.moved and offsets:
            found.undecided[read.value] = "a record was read again after a seek or a reset"
        elif read.value in aborted and offsets:
            found.undecided[read.value] = "a record of an aborted transaction was read again"
        elif read.offset in offsets or follows_lost_copy:
            found.harmed.add(read.value)
        elif offsets - stored:
            found.undecided[read.value] = "two copies were read, and both are lost"
        offsets.add(read.offset)
    if history.prefetches:
        found.undecided[None] = "a consumer may have fetched a record twice"
    return found
