//! Derives the state that version 6 did not store from the rest of a world. It works on the JSON that `6.json` gives.

use serde_json::{Value, json};

/// Fills the fields for which no constant is right.
pub(super) fn complete(world: &mut Value) {
    let brokers = values(&world["cluster"]["brokers"]);
    let replicas = brokers.flat_map(|broker| values(&broker["replicas"]).map(move |replica| (broker, replica)));
    let summary = |(broker, replica): (&Value, &Value)| ReplicaSummary {
        partition: replica["partition"].clone(),
        leader_epoch: replica["leader_epoch"].as_i64(),
        leader: replica["role"].get("Leader").map(|_| broker["id"].clone()),
    };
    let replicas: Vec<ReplicaSummary> = replicas.map(summary).collect();
    let newest = |partition: &Value| {
        replicas
            .iter()
            .filter(|replica| replica.partition == *partition)
            .max_by_key(|replica| (replica.leader_epoch, replica.leader.is_some()))
    };
    let controllers = values(&world["cluster"]["controllers"]);
    let metadata_log =
        controllers.max_by_key(|controller| controller["quorum"]["high_watermark"].as_i64()).map(|it| it["log"]["batches"].clone());
    let metadata_log = metadata_log.unwrap_or_default();
    let epoch_before = |offset: &Value| {
        let last = items(&metadata_log).rfind(|batch| batch["base_offset"].as_i64() < offset.as_i64());
        last.map_or(json!(0), |batch| batch["epoch"].clone())
    };

    for pair in world["ledger"]["partitions"].as_array_mut().into_iter().flatten() {
        let leader = json!(newest(&pair[0]).and_then(|replica| replica.leader.clone()));
        let ledger = &mut pair[1];
        (ledger["written"], ledger["gone"], ledger["leader"]) = (ledger["appended"].clone(), ledger["lost"].clone(), leader);
    }
    // Each type is recognised by a field that no other type has.
    for_each_object(world, &mut |object| {
        let has = |field: &str| object.get(field).is_some();
        if has("appended_ranges") {
            (object["appended_ranges"], object["checkpointed_start"]) = (epoch_ranges(object), object["start_offset"].clone());
        } else if has("metadata_epoch") {
            let topic_id =
                |partition: &Value| items(&object["image"]["topics"]).find(|it| it[0] == partition["topic"]).map(|it| &it[1]["id"]);
            let offline = items(&object["offline"]).filter_map(|partition| Some(json!([partition, [topic_id(partition)?, 0]]))).collect();
            (object["metadata_epoch"], object["offline"]) = (epoch_before(&object["image"]["end_offset"]), offline);
        } else if has("max_wait") && object["last_fetched_epoch"] == -1 {
            object["last_fetched_epoch"] = epoch_before(&object["offset"]);
        } else if has("deadline_set") {
            // Any check that is still queued is then the valid one.
            object["deadline_check_at"] = json!((object["deadline_set"] == true).then_some(0));
        } else if has("looked_up_groups") {
            object["client_id"] = object["name"].clone();
        } else if has("furthest") {
            object["furthest"] = json!(object["next"].as_i64().unwrap_or_default());
        } else if object["leader_epoch"] == "current" {
            object["leader_epoch"] = json!(newest(&object["partition"]).and_then(|replica| replica.leader_epoch).unwrap_or(-1));
        } else if has("appended") && object["status"] == json!({ "Acknowledged": null }) {
            object["status"]["Acknowledged"] = json!({ "epoch": -1, "offset": -1 });
        }
    });
}

struct ReplicaSummary {
    partition: Value,
    leader_epoch: Option<i64>,
    /// The replica's broker, if it takes itself for the leader.
    leader: Option<Value>,
}

/// The offsets that each leader epoch has in a log.
fn epoch_ranges(log: &Value) -> Value {
    let entries = || items(&log["epochs"]["entries"]);
    let ends = entries().skip(1).map(|next| &next["start_offset"]).chain([&log["end_offset"]]);
    let ranges = entries().zip(ends).filter(|(entry, end)| entry["start_offset"] != **end);
    ranges.map(|(entry, end)| json!({ "epoch": entry["epoch"], "from": entry["start_offset"], "to": end })).collect()
}

fn items(list: &Value) -> impl DoubleEndedIterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// The values of a map, which is stored as a list of pairs.
fn values(map: &Value) -> impl Iterator<Item = &Value> {
    items(map).map(|pair| &pair[1])
}

fn for_each_object(value: &mut Value, visit: &mut impl FnMut(&mut Value)) {
    match value {
        Value::Array(items) => return items.iter_mut().for_each(|item| for_each_object(item, visit)),
        Value::Object(fields) => fields.values_mut().for_each(|field| for_each_object(field, visit)),
        _ => return,
    }
    visit(value);
}
