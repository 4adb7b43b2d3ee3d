//! The lists that open when the user clicks a health counter in the top bar. Each list shows the partitions, records or consumers
//! behind that count.

use crate::app::act::{Act, RailPage, Selected};
use crate::app::ui::{Ui, aria_bool, icon, rich_with_tooltips};
use kafka_playground::kafka::record::is_internal;
use kafka_playground::scene::health::counted_partitions;
use kafka_playground::scene::losses::LossCounter;
use kafka_playground::scene::view::{ClusterView, HealthCounter, HealthCounts};
use kafka_playground::text::{Lang, Rich, Word, format_ids};
use kafka_playground::world::World;
use yew::prelude::*;

const MAX_ENTRIES: usize = 200;

/// Returns each health counter with its value, its label and its explanation.
fn counters(health: HealthCounts) -> [(HealthCounter, usize, Word, Word); 5] {
    [
        (HealthCounter::Lag, health.lag, Word::Lag, Word::LagWhy),
        (HealthCounter::UnderReplicated, health.under_replicated, Word::UnderReplicated, Word::UnderReplicatedWhy),
        (HealthCounter::Offline, health.offline, Word::Offline, Word::OfflineWhy),
        (HealthCounter::UnderMinIsr, health.under_min_isr, Word::UnderMinIsr, Word::UnderMinIsrWhy),
        (HealthCounter::LostAfterAck, health.lost_after_ack, Word::LostAfterAck, Word::LostAfterAckWhy),
    ]
}

/// Renders the counters as buttons that open their lists. If `health` is `None`, renders "all healthy" instead.
pub(crate) fn health_counters(ui: &Ui, health: Option<HealthCounts>, page: RailPage) -> Html {
    let Some(health) = health else {
        return html! { <p class="health is-good">{ icon("check") }{ ui.translate(Word::AllHealthy) }</p> };
    };
    let number = |(counter, count, name, _): (HealthCounter, usize, Word, Word)| {
        let list = RailPage::Counted(counter);
        let is_open = page == list;
        let onclick = ui.callback(Act::Open(if is_open { RailPage::None } else { list }));
        html! {
            <li key={name.of(Lang::En)} class={(count > 0).then_some("bad")}>
                <button type="button" aria-expanded={aria_bool(is_open)} {onclick}>
                    <b class="num">{ count }</b>{ " " }{ ui.translate(name) }
                </button>
            </li>
        }
    };
    // "0 lag" would be false while a consumer that keeps up has some.
    let shown = counters(health).into_iter().filter(|(counter, count, ..)| *counter != HealthCounter::Lag || *count > 0);
    html! { <ul class="health" aria-label={ui.translate(Word::ClusterHealth)}>{ for shown.map(number) }</ul> }
}

/// Renders the partitions, records or consumers that a counter counts.
pub(crate) fn counter_list(ui: &Ui, counter: HealthCounter, cluster: &ClusterView, losses: &LossCounter, world: &World) -> Html {
    let entry = |selected: Selected, name: String, detail: String| {
        html! {
            <li>
                <button type="button" class="action" onclick={ui.callback(Act::Select(Some(selected)))}>
                    <b class="mono">{ name }</b><span class="dim">{ detail }</span>
                </button>
            </li>
        }
    };
    let mut partitions: Vec<_> = counted_partitions(world, counter).collect();
    partitions.sort_by_cached_key(|(partition, _)| is_internal(&partition.topic));
    let partitions = partitions.into_iter().map(|(partition, state)| {
        let (name, isr) = (partition.to_string(), format!("ISR {} / {}", format_ids(&state.isr), format_ids(&state.replicas)));
        // Internal topics are not drawn, so their partitions can't be selected.
        if is_internal(&partition.topic) {
            return html! { <li class="counted-internal"><b class="mono">{ name }</b><span class="dim">{ isr }{ " · " }{ ui.translate(Word::InternalTopic) }</span></li> };
        }
        entry(Selected::Partition(partition), name, isr)
    });
    let readers = cluster.lagging.iter().filter(|_| counter == HealthCounter::Lag).map(|reader| {
        let selected = reader.consumer.map_or_else(|| Selected::Group(reader.name.clone()), Selected::Consumer);
        entry(selected, reader.name.to_string(), format!("{} {}", ui.translate(Word::Lag), reader.lag))
    });
    let records = losses.lost().iter().filter(|_| counter == HealthCounter::LostAfterAck).map(|(partition, position)| {
        let epoch = format!("{} {}", ui.translate(Word::LeaderEpoch), position.epoch);
        entry(Selected::Record(partition.clone(), *position), format!("{partition}@{}", position.offset), epoch)
    });
    let found = counters(cluster.health).into_iter().find(|(other, ..)| *other == counter);
    let Some((_, count, name, why)) = found else { return Html::default() };
    let entries = if counter == HealthCounter::Lag { cluster.lagging.len() } else { count };
    html! {
        <section class="panel">
            <header>
                <h2><span class="num">{ count }</span>{ ui.translate(name) }</h2>
                { ui.icon_button("x", Word::Close, Act::Open(RailPage::None)) }
            </header>
            <p>{ rich_with_tooltips(&Rich::plain(ui.translate(why))) }</p>
            <ul class="actions">
                { for partitions.chain(records).chain(readers).take(MAX_ENTRIES) }
                if entries > MAX_ENTRIES {
                    <li class="dim num">{ format!("+ {}", entries - MAX_ENTRIES) }</li>
                }
            </ul>
            if counter == HealthCounter::LostAfterAck && count > 0 && !cluster.has_outside_clients() {
                { super::alternatives::open_button(ui) }
            }
        </section>
    }
}
