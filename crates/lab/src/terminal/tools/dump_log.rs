//! `kafka-dump-log.sh` (`DumpLogSegments`), for the `.log` files of a partition.

use crate::kafka::record::format::BatchHeader;
use crate::kafka::record::{BatchKind, RecordBatch, TopicPartition};
use crate::terminal::options::Options;
use crate::terminal::process::Io;
use crate::terminal::tool::{Function, Run, Style, Tool, fail, unsupported};
use crate::terminal::{Subject, files};
use std::rc::Rc;

pub(super) const DUMP_LOG: Function = Function {
    name: "kafka-dump-log",
    help: "Prints the batches in a segment of a broker's log.
docker exec kafka-1 kafka-dump-log.sh --print-data-log --files /var/lib/kafka/data/orders-0/00000000000000000000.log",
    options: "files= print-data-log deep-iteration !cluster-metadata-decoder !offsets-decoder !transaction-log-decoder \
        !skip-record-metadata !index-sanity-check !verify-index-only !max-bytes= !key-decoder-class= !value-decoder-class=",
    style: Style::Trace,
    run,
};

/// The size of a batch on disk, and its checksum.
pub(super) fn size_and_crc(batch: &RecordBatch) -> (usize, u32) {
    // Encoding would take the memory that records without content save.
    let has_filler = batch.is_history() || batch.records.simulated().iter().any(|(_, record)| record.filler_bytes > 0);
    let header =
        (!has_filler).then(|| batch.to_bytes(0)).flatten().and_then(|(start, rest)| BatchHeader::parse(&[&start[..], &rest].concat()).ok());
    header.map_or((batch.size_bytes() as usize, 0), |header| (header.size, header.crc))
}

fn run(tool: &mut Tool, options: &Options) -> Run {
    let environment = &tool.launch.environment;
    for name in options.required("files")?.split(',') {
        let path = files::absolute(environment, name);
        let (folder, file) = path.rsplit_once('/').unwrap_or_default();
        let Some(base_offset) = file.strip_suffix(".log").and_then(|offset| offset.parse::<i64>().ok()) else {
            return unsupported(format_args!("kafka-dump-log --files {file}"));
        };
        tool.print(format_args!("Dumping {name}\nLog starting offset: {base_offset}"));
        let segment = tool.once(|io| {
            let (partition, log) = files::log_in(io.cluster, environment, folder)?;
            let offsets = log.segment_files().any(|(offset, _)| offset == base_offset).then(|| log.segment_offsets(base_offset))?;
            Some((partition, Vec::from_iter(log.batches(offsets.start, offsets.end).cloned())))
        });
        let Some((partition, batches)) = segment else {
            return fail(format_args!("Exception in thread \"main\" java.nio.file.NoSuchFileException: {name}"));
        };
        tool.name_topic(&partition.topic);
        tool.output(|io| _ = batches.iter().fold(0, |position, batch| position + print_batch(io, options, &partition, batch, position)));
    }
    Ok(())
}

/// Prints a batch, and returns its size.
fn print_batch(io: &mut Io, options: &Options, partition: &TopicPartition, batch: &RecordBatch, position: usize) -> usize {
    let RecordBatch { base_offset, last_offset, leader_epoch, producer_id, producer_epoch, base_sequence, kind, .. } = *batch;
    let about = |offset: i64| Some(Rc::new(Subject::Record(partition.clone(), offset)));
    let marker = [(BatchKind::Commit, "COMMIT"), (BatchKind::Abort, "ABORT")].into_iter().find(|(of, _)| *of == kind).map(|(_, name)| name);
    let (size, crc) = size_and_crc(batch);
    let line = format!(
        "baseOffset: {base_offset} lastOffset: {last_offset} count: {} baseSequence: {base_sequence} lastSequence: {} producerId: {producer_id} \
         producerEpoch: {producer_epoch} partitionLeaderEpoch: {leader_epoch} isTransactional: {} isControl: {} deleteHorizonMs: \
         OptionalLong.empty position: {position} CreateTime: {} size: {size} magic: 2 compresscodec: none crc: {crc} isvalid: true\n",
        batch.records.len(),
        batch.last_sequence(),
        kind != BatchKind::Data,
        marker.is_some(),
        batch.max_timestamp_ms().unwrap_or(-1),
    );
    io.write(line, about(base_offset));
    let is_deep = options.has("print-data-log") || options.has("deep-iteration");
    for (offset, record) in is_deep.then(|| batch.decode().ok()).flatten().unwrap_or_default() {
        let length = |text: &Option<Rc<str>>| text.as_ref().map_or(-1, |text| text.len() as i64);
        let (key_size, value_size) =
            if marker.is_some() { (4, 6) } else { (length(&record.key), length(&record.value) + i64::from(record.filler_bytes)) };
        let sequence = if base_sequence < 0 { -1 } else { i64::from(base_sequence) + offset - base_offset };
        let (time, headers) = (record.timestamp_ms, Vec::from_iter(record.headers().iter().map(|(name, _)| &**name)).join(","));
        let mut line = format!(
            "| offset: {offset} CreateTime: {time} keySize: {key_size} valueSize: {value_size} sequence: {sequence} headerKeys: [{headers}]"
        );
        if let Some(marker) = marker {
            line += &format!(" endTxnMarker: {marker} coordinatorEpoch: {}", record.coordinator_epoch());
        } else if options.has("print-data-log") {
            line.extend(
                [(" key: ", &record.key), (" payload: ", &record.value)]
                    .iter()
                    .filter_map(|(name, text)| Some(format!("{name}{}", text.as_ref()?))),
            );
        }
        io.write(line + "\n", about(offset));
    }
    size
}
