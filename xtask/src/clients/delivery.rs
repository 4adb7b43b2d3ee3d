//! Checks what a client reports while brokers fail: every record is acknowledged, stored once, and read in order.
//!
//! The client writes the numbers 0, 1, 2, … to each partition. `tests/clients/README.md` describes the lines that it prints.

use std::collections::{BTreeMap, BTreeSet};

pub(super) const PARTITIONS: usize = 12;

#[derive(Default)]
struct Partition {
    acked: BTreeSet<usize>,
    /// The number that was read at each offset.
    numbers: BTreeMap<usize, usize>,
    /// All numbers below this one have been read.
    next_to_read: usize,
}

#[derive(Default)]
pub(super) struct Delivery {
    is_idempotent: bool,
    /// How many numbers the client was told to write.
    pub(super) sent: usize,
    partitions: [Partition; PARTITIONS],
    stored_twice: usize,
    read_again: usize,
}

impl Delivery {
    pub(super) fn new(is_idempotent: bool) -> Delivery {
        Delivery { is_idempotent, ..Delivery::default() }
    }

    /// How many numbers every partition has acknowledged.
    pub(super) fn acked(&self) -> usize {
        self.partitions.iter().map(|partition| partition.acked.len()).min().unwrap_or(0)
    }

    /// How many numbers have been read from every partition.
    pub(super) fn read(&self) -> usize {
        self.partitions.iter().map(|partition| partition.next_to_read).min().unwrap_or(0)
    }

    pub(super) fn summary(&self) -> String {
        format!("{} records, {} stored twice, {} read again", self.read() * PARTITIONS, self.stored_twice, self.read_again)
    }

    /// Takes a line of the client's output. Fails if the line reports an error or breaks a guarantee.
    pub(super) fn on_line(&mut self, line: &str) -> Result<(), String> {
        let (what, rest) = line.split_once(' ').unwrap_or((line, ""));
        let fields: Vec<usize> = rest.split(' ').map(str::parse).collect::<Result<_, _>>().unwrap_or_default();
        match (what, fields.as_slice()) {
            ("error", _) => Err(format!("the client reported {rest}")),
            (_, &[partition, number, ..]) if partition >= PARTITIONS || number >= self.sent => {
                Err(format!("found {line:?}, but that record was never sent"))
            }
            ("acked", &[partition, number]) => {
                self.partitions[partition].acked.insert(number);
                Ok(())
            }
            ("read", &[partition, number, _, count]) if count != number + 1 => {
                Err(format!("found a count of {count} at number {number} of partition {partition}, expected {}", number + 1))
            }
            ("read", &[partition, number, offset] | &[partition, number, offset, _]) => self
                .on_read(partition, number, offset)
                .map_err(|why| format!("read number {number} at offset {offset} of partition {partition}, but {why}")),
            _ => Err(format!("found {line:?}, expected acked, read or error")),
        }
    }

    fn on_read(&mut self, partition: usize, number: usize, offset: usize) -> Result<(), String> {
        let partition = &mut self.partitions[partition];
        let is_newest = partition.numbers.last_key_value().is_none_or(|(last, _)| *last < offset);
        match partition.numbers.insert(offset, number) {
            // A member that rejoins its group resumes from the committed offset. Kafka allows that, even for an idempotent client.
            Some(earlier) if earlier == number => self.read_again += 1,
            Some(earlier) => return Err(format!("that offset held number {earlier} before")),
            None if !is_newest => return Err("that offset was skipped before".into()),
            None if number > partition.next_to_read => return Err(format!("number {} is lost or out of order", partition.next_to_read)),
            None if number == partition.next_to_read => partition.next_to_read += 1,
            None if self.is_idempotent => return Err("an earlier offset holds the same record".into()),
            None => self.stored_twice += 1,
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(is_idempotent: bool, lines: &str) -> Result<Delivery, String> {
        let mut delivery = Delivery { sent: 3, ..Delivery::new(is_idempotent) };
        lines.split(", ").try_for_each(|line| delivery.on_line(line)).map(|()| delivery)
    }

    // Why: the table of supported clients rests on this check, so it must notice each way in which a delivery can go wrong.
    #[test]
    fn each_broken_guarantee_fails() {
        for (lines, expected) in [
            ("read 0 0 0, read 0 2 1", "number 1 is lost or out of order"),
            ("read 0 0 0, read 0 0 1", "an earlier offset holds the same record"),
            ("read 0 0 0, read 0 1 0", "that offset held number 0 before"),
            ("read 0 0 5, read 0 1 4", "that offset was skipped before"),
            ("read 0 0 0 1, read 0 1 1 3", "found a count of 3"),
            ("acked 0 3", "never sent"),
            ("read 12 0 0", "never sent"),
            ("error IllegalStateException: Duplicate key", "Duplicate key"),
            ("read 0 null 0", "expected acked, read or error"),
        ] {
            let why = check(true, lines).err().unwrap_or_default();
            assert!(why.contains(expected), "{lines}: {why:?}");
        }
    }

    // Why: Kafka allows these repetitions, so they must not fail a client.
    #[test]
    fn a_rejoin_may_read_again_and_a_plain_producer_may_store_twice() {
        let summary = check(false, "read 0 0 0, read 0 0 0, read 0 0 1, read 0 1 2").map(|delivery| delivery.summary());
        assert_eq!(summary.as_deref(), Ok("0 records, 1 stored twice, 1 read again"));
    }

    // Why: a client that is stuck on one partition has not recovered from a fault.
    #[test]
    fn progress_needs_every_partition() {
        let progress = |partitions: usize| {
            let lines: Vec<_> = (0..partitions).map(|partition| format!("acked {partition} 0, read {partition} 0 0")).collect();
            check(true, &lines.join(", ")).map(|delivery| (delivery.acked(), delivery.read()))
        };
        assert_eq!((progress(PARTITIONS - 1), progress(PARTITIONS)), (Ok((0, 0)), Ok((1, 1))));
    }
}
