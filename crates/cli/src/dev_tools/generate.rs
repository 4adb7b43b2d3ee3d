//! Generates the metadata log of a large cluster under repeated rolling restarts, for benchmarking the log reader.

const BROKERS: i32 = 9;
const TOPICS: i32 = 100;
const PARTITIONS: i32 = 100;
/// The timestamp of the first record: 2026-01-01, in milliseconds since the Unix epoch.
const START_TIME_MS: i64 = 1_767_225_600_000;
/// An idle controller writes a `NoOpRecord` at this interval (`metadata.max.idle.interval.ms`).
const IDLE_INTERVAL_MS: i64 = 500;
/// The number of `NoOpRecord`s between two broker state changes.
const IDLE_RECORD_COUNT: i64 = 20;

const UNFENCED: u8 = 0xff;
const FENCED: u8 = 1;

#[derive(Default)]
struct MetadataLogWriter {
    data: Vec<u8>,
    offset: i64,
    time: i64,
}

/// Returns the bytes of a log segment that starts at offset 0 and has at least `records` records.
pub(crate) fn metadata_log(records: u64) -> Vec<u8> {
    let mut log = MetadataLogWriter { time: START_TIME_MS, ..MetadataLogWriter::default() };
    for broker in 1..=BROKERS {
        log.register(broker);
    }
    for topic in 0..TOPICS {
        let name = format!("topic-{topic}");
        let mut batch = vec![record(2, 0, &[&string(&name), &uuid(topic), &[0]])];
        for partition in 0..PARTITIONS {
            let replicas = ids(&replicas(topic, partition));
            let leader = self::replicas(topic, partition)[0].to_be_bytes();
            let fields: &[&[u8]] = &[&partition.to_be_bytes(), &uuid(topic), &replicas, &replicas, &[1], &[1], &leader, &[0; 8], &[0]];
            batch.push(record(3, 0, fields));
        }
        log.batch(&batch);
    }
    while log.offset < i64::try_from(records).unwrap_or(i64::MAX) {
        for broker in 1..=BROKERS {
            log.append_idle_records();
            log.append_partition_changes(broker, false);
            log.batch(&[fencing(broker, FENCED)]);
            log.append_idle_records();
            log.register(broker);
            log.append_partition_changes(broker, true);
        }
    }
    log.data
}

impl MetadataLogWriter {
    fn append_idle_records(&mut self) {
        for _ in 0..IDLE_RECORD_COUNT {
            self.time += IDLE_INTERVAL_MS;
            self.batch(&[record(20, 0, &[&[0]])]);
        }
    }

    fn register(&mut self, broker: i32) {
        let epoch = self.offset.to_be_bytes();
        let incarnation = (u128::from(epoch[7]) << 64 | u128::from(epoch[6])) + 1;
        self.batch(&[record(0, 0, &[&broker.to_be_bytes(), &incarnation.to_be_bytes(), &epoch, &[1, 1, 0, 1, 0]])]);
        self.batch(&[fencing(broker, UNFENCED)]);
    }

    /// Appends the partition changes that remove a broker from all its ISRs, or add it back if `is_back` is true. A returning broker also
    /// becomes the leader wherever it is the preferred replica.
    fn append_partition_changes(&mut self, broker: i32, is_back: bool) {
        for topic in 0..TOPICS {
            let (mut batch, mut elections) = (Vec::new(), Vec::new());
            for partition in 0..PARTITIONS {
                let mut isr = replicas(topic, partition).to_vec();
                let Some(at) = isr.iter().position(|id| *id == broker) else { continue };
                if !is_back {
                    isr.remove(at);
                }
                let leader = [&[1, 4][..], &isr[0].to_be_bytes()].concat();
                let ids = ids(&isr);
                let isr = [&[0, ids.len() as u8][..], &ids].concat();
                let of = [&partition.to_be_bytes()[..], &uuid(topic)].concat();
                match (at, is_back) {
                    (0, false) => batch.push(record(5, 0, &[&of, &[2], &isr, &leader])),
                    (0, true) => {
                        batch.push(record(5, 0, &[&of, &[1], &isr]));
                        elections.push(record(5, 0, &[&of, &[1], &leader]));
                    }
                    _ => batch.push(record(5, 0, &[&of, &[1], &isr])),
                }
            }
            self.batch(&batch);
            if !elections.is_empty() {
                self.batch(&elections);
            }
        }
    }

    /// Appends a batch in the format of Kafka's `DefaultRecordBatch`.
    fn batch(&mut self, values: &[Vec<u8>]) {
        let mut body = Vec::new();
        body.extend(0i16.to_be_bytes());
        body.extend((values.len() as i32 - 1).to_be_bytes());
        body.extend(self.time.to_be_bytes());
        body.extend(self.time.to_be_bytes());
        body.extend([0xff; 14]);
        body.extend((values.len() as i32).to_be_bytes());
        for (delta, value) in values.iter().enumerate() {
            // The record has no attributes, no key and no headers, and it has the same timestamp as its batch.
            let fields = [&[0, 0][..], &varint(delta * 2), &[1], &varint(value.len() * 2), value, &[0]].concat();
            body.extend(varint(fields.len() * 2));
            body.extend(fields);
        }
        self.data.extend(self.offset.to_be_bytes());
        self.data.extend((body.len() as i32 + 9).to_be_bytes());
        self.data.extend(1i32.to_be_bytes());
        self.data.push(2);
        self.data.extend(crc32c::crc32c(&body).to_be_bytes());
        self.data.extend(body);
        self.offset += values.len() as i64;
        self.time += 2;
    }
}

/// Encodes a `BrokerRegistrationChangeRecord` that fences or unfences the broker.
fn fencing(broker: i32, change: u8) -> Vec<u8> {
    record(17, 0, &[&broker.to_be_bytes(), &[0; 8], &[1, 0, 1, change]])
}

fn replicas(topic: i32, partition: i32) -> [i32; 3] {
    [0, 1, 2].map(|next| (topic + partition + next) % BROKERS + 1)
}

fn record(kind: u8, version: u8, fields: &[&[u8]]) -> Vec<u8> {
    [&[1, kind, version][..], &fields.concat()].concat()
}

fn uuid(topic: i32) -> [u8; 16] {
    (topic as u128 + 1).to_be_bytes()
}

fn string(text: &str) -> Vec<u8> {
    [&varint(text.len() + 1)[..], text.as_bytes()].concat()
}

fn ids(ids: &[i32]) -> Vec<u8> {
    let mut bytes = varint(ids.len() + 1);
    ids.iter().for_each(|id| bytes.extend(id.to_be_bytes()));
    bytes
}

fn varint(mut value: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    while value >= 0x80 {
        bytes.push(value as u8 | 0x80);
        value >>= 7;
    }
    bytes.push(value as u8);
    bytes
}
