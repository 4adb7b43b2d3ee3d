//! The glossary of Kafka terms. The page explains each term where it appears, and lists them all in its help.

use super::Lang;

macro_rules! terms {
    ($($term:ident $en:literal $ko:literal [$($word:literal)*] $en_meaning:literal $ko_meaning:literal),* $(,)?) => {
        /// A Kafka term that the glossary explains.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Term {
            $(#[doc = $en_meaning] $term),*
        }

        impl Term {
            /// All terms, in the recommended reading order.
            pub const ALL: &'static [Term] = &[$(Term::$term),*];

            /// The term as it is written in a heading.
            pub const fn name(self, lang: Lang) -> &'static str {
                match self {
                    $(Term::$term => lang.pick($en, $ko)),*
                }
            }

            pub const fn meaning(self, lang: Lang) -> &'static str {
                match self {
                    $(Term::$term => lang.pick($en_meaning, $ko_meaning)),*
                }
            }

            /// The English and Korean spellings by which the term is recognized in a sentence.
            const fn words(self) -> &'static [&'static str] {
                match self {
                    $(Term::$term => &[$($word),*]),*
                }
            }
        }
    };
}

// The words in square brackets get an explanation wherever they appear in a sentence. Very common terms have empty brackets, so they are
// not explained inline.
terms! {
    Record "record" "레코드" []
        "One item of data: a value, and often a key. Many texts call it a message, which is the same thing."
        "값과, 보통은 키로 이루어진 데이터 한 건입니다. 흔히 말하는 메시지와 같은 뜻입니다.",
    Producer "producer" "프로듀서" []
        "A program that sends records to a topic."
        "토픽에 레코드를 보내는 프로그램입니다.",
    Broker "broker" "브로커" []
        "One of Kafka's servers. It stores copies of partitions. Several brokers make a cluster."
        "Kafka 서버 한 대입니다. 파티션의 복제본을 저장하며, 여러 대가 모여 클러스터를 이룹니다.",
    Consumer "consumer" "컨슈머" []
        "A program that reads records from a topic. Reading doesn't remove them."
        "토픽의 레코드를 읽는 프로그램입니다. 읽어도 레코드는 지워지지 않습니다.",
    Group "consumer group" "컨슈머 그룹" []
        "Consumers that divide a topic's partitions among themselves. Every group reads the topic independently."
        "토픽의 파티션을 나누어 읽는 컨슈머들입니다. 그룹마다 따로 토픽을 읽습니다.",
    Key "key" "키" []
        "The part of a record that picks its partition. Records with the same key go to the same partition, where they stay in order."
        "레코드가 들어갈 파티션을 정하는 값입니다. 키가 같은 레코드는 같은 파티션에 들어가 순서가 유지됩니다.",
    Topic "topic" "토픽" []
        "A named stream of records, divided into partitions."
        "이름이 붙은 레코드의 흐름입니다. 여러 파티션으로 나뉩니다.",
    Partition "partition" "파티션" []
        "A log of records in a fixed order. Each partition has a leader of its own."
        "레코드를 순서대로 기록하는 로그입니다. 파티션마다 리더가 따로 있습니다.",
    Offset "offset" "오프셋" []
        "A record's number in its partition, counted from 0."
        "파티션 안에서 0부터 매기는 레코드 번호입니다.",
    Replicas "replicas" "복제본" ["list of replicas" "복제본 목록"]
        "The brokers that have a copy of the partition. The order matters: an election picks the first one that is alive and in sync."
        "이 파티션의 복제본이 있는 브로커들입니다. 순서가 중요합니다. 선출할 때는 살아 있고 동기화된 첫 브로커가 리더가 됩니다.",
    Leader "leader" "리더" []
        "The replica that takes every write to its partition. The others, its followers, copy from it."
        "파티션의 쓰기를 모두 받는 복제본입니다. 나머지 팔로워는 리더에서 복제합니다.",
    Follower "follower" "팔로워" []
        "A replica that fetches records from the leader, so that it can take over if the leader fails."
        "리더에서 레코드를 가져와 복제하는 복제본입니다. 리더에 장애가 나면 그 역할을 이어받을 수 있습니다.",
    Isr "ISR" "ISR" ["ISR" "in-sync replicas" "in sync" "동기화된"]
        "In-sync replicas: the leader and the followers that keep up with it. A dead one stays in the list until it is fenced."
        "in-sync replicas. 리더와, 리더를 제때 따라가는 팔로워입니다. 죽은 브로커도 차단되기 전까지는 남아 있습니다.",
    MinIsr "min.insync.replicas" "min.insync.replicas" ["min.insync.replicas" "min ISR"]
        "How many replicas must be in sync for a write with acks=all. It is only a minimum: the leader waits for the whole ISR."
        "acks=all 쓰기에 필요한, 동기화된 복제본의 최소 개수입니다. 리더는 이 개수가 아니라 ISR 전체를 기다립니다.",
    Ack "ack" "ack" ["ack"]
        "The answer that tells a producer that its record is stored. The setting acks says who must have it: all (the whole ISR), 1 (the leader), 0 (no answer)."
        "레코드가 저장됐다고 프로듀서에 알리는 응답입니다. acks=all은 ISR 전체, 1은 리더만 저장하면 보내고, 0이면 응답이 없습니다.",
    HighWatermark "high watermark" "하이 워터마크" ["high watermark" "HW" "하이 워터마크"]
        "Every replica in the ISR has the records before it: they are committed, and only they can be read. Followers learn it with their next fetch."
        "이 앞의 레코드는 ISR의 모든 복제본에 있어 커밋된 것이고, 컨슈머는 여기까지만 읽습니다. 팔로워는 다음 fetch 때 알게 됩니다.",
    LogEndOffset "log end offset" "로그 끝 오프셋" ["LEO" "log end offset" "log end" "로그 끝"]
        "Where the next record of this replica will be written."
        "이 복제본에 다음 레코드가 기록될 위치입니다.",
    LeaderEpoch "leader epoch" "리더 에포크" ["leader epoch" "epoch" "에포크"]
        "Goes up with every new leader, so that requests from an old leader can be told from those of the current one."
        "리더가 바뀔 때마다 올라가는 번호입니다. 이전 리더의 요청과 지금 리더의 요청을 구분합니다.",
    PartitionEpoch "partition epoch" "파티션 에포크" ["partition epoch"]
        "Goes up with every change of the leader, the replicas or the ISR."
        "리더, 복제본, ISR이 바뀔 때마다 올라가는 번호입니다.",
    Truncate "truncate" "잘라 내기" ["truncates" "잘라 냅니다"]
        "A follower removes the end of its log where it differs from its leader's. What only it had is gone."
        "팔로워가 리더와 달라진 로그 끝부분을 지우는 것입니다. 그 팔로워에만 있던 레코드는 사라집니다.",
    Controller "controller" "컨트롤러" ["controller" "컨트롤러"]
        "Decides for the cluster: it fences dead brokers and elects the leaders of partitions. Up to Kafka 3.9 a broker could do this with the help of ZooKeeper. Select the controller to compare."
        "클러스터의 결정을 내립니다. 죽은 브로커를 차단하고 파티션의 리더를 선출합니다. 누르면 ZooKeeper(주키퍼)를 쓸 때와 비교해 볼 수 있습니다.",
    Session "session" "세션" ["session" "heartbeat" "session left" "세션" "하트비트" "세션 만료까지"]
        "Brokers and consumers send heartbeats. One that sends none for a whole session counts as dead. A broker is then fenced, by default after 9 s."
        "브로커와 컨슈머는 하트비트를 보냅니다. 세션 시간 동안 없으면 죽은 것으로 봅니다. 브로커는 보통 9초 뒤에 차단됩니다.",
    Fenced "fenced" "차단(fence)" ["fenced" "fences" "unfenced" "unfences" "차단됨" "차단을" "차단합니다" "차단했습니다" "차단된"]
        "The controller has excluded this broker: it may not lead, and clients aren't told about it. Once it is back and has caught up, it is unfenced."
        "컨트롤러가 이 브로커를 제외한 상태입니다. 리더가 될 수 없고 클라이언트에도 알려지지 않습니다. 돌아와서 따라잡으면 해제됩니다.",
    Elr "ELR" "ELR" ["ELR" "eligible leader replicas"]
        "Eligible leader replicas: no longer in the ISR, but sure to have every committed record, so they may still lead."
        "eligible leader replicas. ISR에서는 빠졌지만 커밋된 레코드를 모두 가진 것이 확실해 리더가 될 수 있습니다.",
    Unclean "unclean election" "unclean 선출" ["unclean election" "unclean 선출"]
        "A replica that was not in sync becomes the leader. Acknowledged records that it lacks are lost."
        "동기화되지 않은 복제본이 리더가 되는 것입니다. 그 복제본에 없는 레코드는 ack를 받았어도 유실됩니다.",
    Voters "voters" "투표자" ["voters" "voters alive" "투표자" "살아 있는 투표자"]
        "The controllers that elect the active one. More than half of them must be running to decide anything."
        "활성 컨트롤러를 선출하는 컨트롤러들입니다. 과반수가 살아 있어야 결정을 내릴 수 있습니다.",
    QuorumEpoch "quorum epoch" "쿼럼 에포크" ["quorum epoch" "controller epoch" "쿼럼 에포크" "컨트롤러 에포크"]
        "Goes up with every election of an active controller."
        "활성 컨트롤러를 선출할 때마다 올라가는 번호입니다.",
    BrokerEpoch "broker epoch" "브로커 에포크" ["broker epoch" "브로커 에포크"]
        "Given at each registration, so that the controller can tell a broker from the one that ran before it under the same id."
        "브로커가 등록할 때마다 새로 받는 번호입니다. 같은 id로 전에 실행되던 브로커와 구분합니다.",
    MetadataOffset "metadata" "메타데이터" ["metadata log" "메타데이터 로그"]
        "The metadata log is where the controllers record which broker leads which partition. The number beside a broker is how far it has read that log."
        "어느 브로커가 어느 파티션의 리더인지 컨트롤러가 메타데이터 로그에 기록합니다. 브로커 옆의 숫자는 읽은 위치입니다.",
    Rebalance "rebalance" "리밸런스" ["rebalancing" "rebalances" "리밸런스"]
        "The members of a consumer group divide the partitions again, for instance because one has joined or left."
        "컨슈머 그룹의 멤버들이 파티션을 다시 나누는 것입니다. 멤버가 들어오거나 나가면 일어납니다.",
    Lag "lag" "lag" ["lag"]
        "How many committed records a consumer still has to read."
        "컨슈머가 아직 읽지 않은, 커밋된 레코드의 개수입니다.",
}

impl Term {
    /// Looks up the term that has the name `label`.
    pub fn from_label(label: &str) -> Option<Term> {
        let is_it = |word: &&str| word.eq_ignore_ascii_case(label);
        let names = |term: &Term| [term.name(Lang::En), term.name(Lang::Ko)].iter().chain(term.words()).any(is_it);
        Term::ALL.iter().copied().find(names)
    }

    /// Splits a text into pieces. A piece that is a glossary term is paired with its `Term`, but only at the term's first occurrence.
    pub fn split_marked(text: &str) -> Vec<(&str, Option<Term>)> {
        // ASCII lowercasing preserves byte offsets.
        let lower = text.to_ascii_lowercase();
        let mut found: Vec<(usize, usize, Term)> = Vec::new();
        for term in Term::ALL {
            let places = term.words().iter().filter_map(|word| Some((find_word(&lower, &word.to_ascii_lowercase())?, word.len())));
            // Prefer the longer match, such as "leader epoch" over "epoch".
            found.extend(places.min_by_key(|(at, length)| (*at, usize::MAX - length)).map(|(at, length)| (at, at + length, *term)));
        }
        found.sort_by_cached_key(|(from, to, _)| (*from, usize::MAX - to));
        let (mut pieces, mut done) = (Vec::new(), 0);
        for (from, to, term) in found {
            if from < done {
                continue;
            }
            pieces.push((&text[done..from], None));
            pieces.push((&text[from..to], Some(term)));
            done = to;
        }
        pieces.push((&text[done..], None));
        pieces.retain(|(piece, _)| !piece.is_empty());
        pieces
    }
}

/// The byte offset of the first whole-word match of `word`. A Korean particle may follow the word without a space.
fn find_word(text: &str, word: &str) -> Option<usize> {
    let is_letter = |c: Option<char>| c.is_some_and(|c| c.is_ascii_alphanumeric() || c == '-' || c == '.');
    let is_word = |at: &usize| {
        !is_letter(text[..*at].chars().next_back()) && !text[at + word.len()..].starts_with(|c: char| c.is_ascii_alphanumeric())
    };
    text.match_indices(word).map(|(at, _)| at).find(is_word)
}
