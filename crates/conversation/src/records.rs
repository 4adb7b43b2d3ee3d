//! The conversion between record batches (`DefaultRecordBatch`) and JSON.
//!
//! A request may omit any field of a batch to get a valid value, and may give any field to make an invalid batch.

use crate::schema::{Message, Reader, from_latin1, list, put_unsigned_varint, text, to_latin1};
use flate2::read::{GzDecoder, GzEncoder};
use ruzstd::decoding::StreamingDecoder;
use ruzstd::encoding::{CompressionLevel, compress_to_vec};
use serde_json::{Map, Value, json};
use std::io::Read;

/// The header's fields after the checksum, with their sizes in bytes.
const HEADER: [(&str, usize); 8] = [
    ("Attributes", 2),
    ("LastOffsetDelta", 4),
    ("BaseTimestamp", 8),
    ("MaxTimestamp", 8),
    ("ProducerId", 8),
    ("ProducerEpoch", 2),
    ("BaseSequence", 4),
    ("Count", 4),
];
const CODEC_MASK: i64 = 7;
const GZIP: i64 = 1;
const ZSTD: i64 = 4;
const CONTROL_FLAG: i64 = 0x20;

pub(crate) fn encode(batches: &[Value]) -> Result<Vec<u8>, String> {
    let mut out = Vec::new();
    for batch in batches {
        let records = list(&batch["Records"]);
        let timestamps = || records.iter().map(|record| record["Timestamp"].as_i64().unwrap_or(-1));
        let field = |name: &str| {
            batch[name].as_i64().unwrap_or(match name {
                "BaseOffset" | "Attributes" => 0,
                "Magic" => 2,
                "LastOffsetDelta" => records.len() as i64 - 1,
                "BaseTimestamp" => timestamps().next().unwrap_or(-1),
                "MaxTimestamp" => timestamps().max().unwrap_or(-1),
                "Count" => records.len() as i64,
                _ => -1,
            })
        };
        let mut data = Vec::new();
        for ((index, record), timestamp) in (0..).zip(records).zip(timestamps()) {
            let mut bytes = vec![0];
            put_varint(timestamp - field("BaseTimestamp"), &mut bytes);
            put_varint(record["OffsetDelta"].as_i64().unwrap_or(index), &mut bytes);
            put_bytes(&record["Key"], &mut bytes);
            put_bytes(&record["Value"], &mut bytes);
            put_varint(list(&record["Headers"]).len() as i64 / 2, &mut bytes);
            list(&record["Headers"]).iter().for_each(|key_or_value| put_bytes(key_or_value, &mut bytes));
            put_varint(bytes.len() as i64, &mut data);
            data.extend(bytes);
        }
        let mut checked: Vec<u8> = HEADER.iter().flat_map(|(name, width)| field(name).to_be_bytes()[8 - width..].to_vec()).collect();
        checked.extend(match field("Attributes") & CODEC_MASK {
            GZIP => read_all(GzEncoder::new(&*data, flate2::Compression::default()))?,
            ZSTD => compress_to_vec(&*data, CompressionLevel::Fastest),
            _ => data,
        });
        out.extend(field("BaseOffset").to_be_bytes());
        out.extend((checked.len() as i32 + 9).to_be_bytes());
        out.extend((field("LeaderEpoch") as i32).to_be_bytes());
        out.push(field("Magic") as u8);
        out.extend(batch["Crc"].as_u64().map_or(crc32c::crc32c(&checked), |crc| crc as u32).to_be_bytes());
        out.extend(checked);
    }
    Ok(out)
}

/// Decodes the whole batches in `bytes`. Like a client, it ignores the part of a batch at the end of a response.
pub(crate) fn decode(bytes: &[u8]) -> Result<Value, String> {
    let (mut from, mut batches) = (Reader(bytes), Vec::new());
    while let (Ok(base_offset), Ok(bytes)) = (from.int(8), from.int(4).and_then(|length| from.take(length as usize))) {
        let mut from = Reader(bytes);
        let mut batch = json!({"BaseOffset": base_offset, "LeaderEpoch": from.int(4)?});
        if from.int(1)? != 2 || from.int(4)? as u32 != crc32c::crc32c(from.0) {
            return Err(format!("the batch at offset {base_offset} has a wrong format version or checksum"));
        }
        for (name, width) in HEADER {
            batch[name] = from.int(width)?.into();
        }
        let number = |name: &str| batch[name].as_i64().unwrap_or_default();
        let data = match number("Attributes") & CODEC_MASK {
            GZIP => read_all(GzDecoder::new(from.0))?,
            ZSTD => read_all(StreamingDecoder::new(from.0).map_err(|error| error.to_string())?)?,
            _ => from.0.to_vec(),
        };
        let mut from = Reader(&data);
        let records = (0..number("Count")).map(|_| decode_record(&mut from, base_offset, number("BaseTimestamp")));
        batch["Records"] = records.collect::<Result<_, _>>()?;
        batch.as_object_mut().into_iter().for_each(|fields| fields.retain(|name, value| *value != -1 && name != "Count"));
        batches.push(batch);
    }
    Ok(batches.into())
}

fn decode_record(from: &mut Reader, base_offset: i64, base_timestamp: i64) -> Result<Value, String> {
    let length = varint(from)?;
    let from = &mut Reader(from.take(length as usize)?);
    from.take(1)?;
    let (timestamp, offset) = (base_timestamp + varint(from)?, base_offset + varint(from)?);
    let (key, value) = (bytes(from)?, bytes(from)?);
    let headers = (0..varint(from)? * 2).map(|_| bytes(from)).collect::<Result<Vec<_>, _>>()?;
    let fields = [("Offset", offset.into()), ("Timestamp", timestamp.into()), ("Key", key), ("Value", value), ("Headers", headers.into())];
    Ok(fields.into_iter().filter(|(_, value)| !value.is_null() && *value != json!([])).collect())
}

/// Replaces the keys and values in batches of a coordinator's topic with their decoded fields. A record of an unknown type stays as it is.
pub(crate) fn decode_coordinator_records(batches: &mut Value) -> Result<(), String> {
    let batches = batches.as_array_mut().into_iter().flatten();
    let data = batches.filter(|batch| batch["Attributes"].as_i64().unwrap_or_default() & CONTROL_FLAG == 0);
    for record in data.flat_map(|batch| batch["Records"].as_array_mut()).flatten() {
        let (key, value) = (from_latin1(text(&record["Key"])), from_latin1(text(&record["Value"])));
        let (mut key, mut value) = (Reader(&key), Reader(&value));
        let record_type = key.int(2)?;
        let Some(message) = Message::of_record("coordinator-key", record_type, 0) else { continue };
        record["Key"] = Map::from_iter([(message.name().to_owned(), message.decode(&mut key)?)]).into();
        if let Some(message) = value.int(2).ok().and_then(|version| Message::of_record("coordinator-value", record_type, version as i16)) {
            record["Value"] = Map::from_iter([(format!("v{}", message.version), message.decode(&mut value)?)]).into();
        }
    }
    Ok(())
}

fn read_all(mut from: impl Read) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    from.read_to_end(&mut bytes).map_err(|error| error.to_string())?;
    Ok(bytes)
}

fn put_varint(value: i64, out: &mut Vec<u8>) {
    put_unsigned_varint((value << 1 ^ value >> 63) as u64, out);
}

fn varint(from: &mut Reader) -> Result<i64, String> {
    from.unsigned_varint().map(|value| (value >> 1) as i64 ^ -((value & 1) as i64))
}

fn put_bytes(value: &Value, out: &mut Vec<u8>) {
    let bytes = value.as_str().map(from_latin1);
    put_varint(bytes.as_ref().map_or(-1, |bytes| bytes.len() as i64), out);
    out.extend(bytes.unwrap_or_default());
}

fn bytes(from: &mut Reader) -> Result<Value, String> {
    usize::try_from(varint(from)?).map_or(Ok(Value::Null), |length| from.take(length).map(to_latin1))
}
