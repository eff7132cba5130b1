//! The admin actor's part in streams: which actors read which partitions, and what happens to their records.

use super::{Admin, Effect, Output, Step, shard_succession, take};
use crate::cluster::consumers::stream::boundary::ShardChainEnd;
use crate::cluster::consumers::stream::{RETENTION, Recording, ShardChain, has_expired};
use crate::cluster::message::StreamMessage;
use crate::cluster::message::{ActorId, ShardChainId};
use crate::cluster::topology::{Partition, Route, TableOrIndex};
use crate::sort;
use crate::table::{
    ChangeStream, History, Shard, StreamId, StreamReader, StreamStatus, StreamView, Table, TableId, TableName,
};
use crate::time::{Span, Time};
use std::rc::Rc;

/// The interval at which a disabled stream is checked while a step of the clock delays its expiry.
const RECHECK: Span = Span::from_ms(15 * 60 * 1000);

impl Admin {
    /// Takes in what a shard chain says.
    #[inline(never)]
    pub(in crate::cluster) fn on_stream(&mut self, message: StreamMessage, out: &mut Output<'_>) {
        match message {
            StreamMessage::Shards {
                stream,
                shard_chain,
                shards,
            } => {
                // An update that was in flight when the shard chain ended is stale.
                if shards.iter().any(|shard| shard.end.is_none()) && !self.has_open_shard(shard_chain) {
                    return;
                }
                if shards.is_empty() {
                    out.effects.push(Effect::DropShardChain(shard_chain));
                }
                self.replace_shards(stream, shard_chain, shards);
                self.tell_router(out);
            }
            StreamMessage::Begin | StreamMessage::End | StreamMessage::Ask { .. } | StreamMessage::Told { .. } => {
                unreachable!("this is not for the admin actor");
            }
        }
    }

    /// Replaces the shards of a shard chain. Known shards keep their position in the list, so that parents stay before their children.
    fn replace_shards(&mut self, stream: StreamId, shard_chain: ShardChainId, shards: Vec<Shard>) {
        let Some(stream) = self.stream_mut(stream) else { return };
        let last = stream.shards.iter().rposition(|shard| shard.shard_chain == shard_chain);
        let at = last.map_or(stream.shards.len(), |last| last + 1);
        let new = shards.iter().filter(|shard| stream.shard(shard.id).is_none());
        let new: Vec<Shard> = new.copied().collect();
        stream.shards.splice(at..at, new);
        stream.shards.retain_mut(|listed| {
            let present = shards.iter().find(|shard| shard.id == listed.id);
            *listed = *present.unwrap_or(listed);
            present.is_some() || listed.shard_chain != shard_chain
        });
    }

    fn stream_mut(&mut self, id: StreamId) -> Option<&mut ChangeStream> {
        let streams = self.catalog.streams_mut().iter_mut();
        let mut streams = streams.filter(|stream| stream.id == id);
        streams.next().map(Rc::make_mut)
    }

    /// The label of a stream that is enabled now: this moment, or the next at which no stream of a table of that name was.
    pub(super) fn next_label(&self, table: &TableName, now_ms: u64) -> u64 {
        let named = self
            .catalog
            .streams()
            .iter()
            .filter(|stream| stream.table_name == *table);
        let last = named.map(|stream| stream.label_ms).max();
        last.map_or(now_ms, |last| now_ms.max(last + 1))
    }

    /// Makes the stream that a table is to have from now on.
    #[inline(never)]
    pub(super) fn begin_stream(&mut self, table: &mut Table, out: &mut Output<'_>) {
        let label_ms = self.next_label(&table.name, out.runtime.date().whole_ms());
        let Some(stream) = &mut table.stream else { return };
        stream.enabled_ms = label_ms;
        if let Some(view) = stream.view {
            self.open_stream(table, view, label_ms, StreamReader::Anyone, out);
        }
    }

    /// Makes a stream of a table's changes from here on.
    pub(super) fn open_stream(
        &mut self,
        table: &Table,
        view: StreamView,
        label_ms: u64,
        reader: StreamReader,
        out: &mut Output<'_>,
    ) -> StreamId {
        let id = StreamId(take(&mut self.next.stream));
        let status = StreamStatus::Enabling;
        let stream = ChangeStream {
            id,
            table: table.id,
            table_name: table.name.clone(),
            table_uuid: Some(table.uuid),
            schema: table.schema.clone(),
            view,
            label_ms,
            status: if self.options.transient_states {
                status
            } else {
                status.settled()
            },
            reader,
            shards: Vec::new(),
        };
        self.catalog.streams_mut().push(Rc::new(stream));
        self.attach(id, Vec::new(), out);
        id
    }

    /// Gives every partition of a stream's table a shard chain of the stream. Histories go on where they fit the partitions; those
    /// of other partitions end, and the new ones follow on them.
    fn attach(&mut self, id: StreamId, mut histories: Vec<History>, out: &mut Output<'_>) {
        let Some(stream) = self.stream_mut(id).map(|stream| stream.clone()) else {
            return;
        };
        let now = out.runtime.date();
        let partitions = match stream.status.is_recording() {
            true => self.layout.get(TableOrIndex::table(stream.table)).cloned(),
            false => None,
        };
        let partitions: &[Partition] = partitions.as_ref().map_or(&[], |partitions| partitions.all());
        // After splits, shard chains are not in the order of their hashes.
        sort::by_key(&mut histories, |history| history.first_hash);
        let firsts = histories.iter().filter(|history| history.is_open());
        let fits = firsts
            .map(|history| history.first_hash)
            .eq(partitions.iter().map(|partition| partition.first));
        if !fits {
            shard_succession::succeed(id, &mut histories, partitions, now);
        }
        let recording = Recording::of(&stream, out.runtime.numbers_by_date);
        let mut shards = Vec::new();
        let mut histories = shard_succession::join_lanes(histories);
        // The lane of a history without shards counts as free, and a split would give it a second shard chain.
        histories.retain(|history| !history.shards.is_empty());
        for history in histories {
            let own = |partition: &&Partition| history.is_open() && partition.first == history.first_hash;
            let route = partitions.iter().find(own).map(Partition::route);
            shards.extend(self.start_shard_chain(&recording, history, route, out).1);
        }
        let precedes_parent =
            |(at, shard): (usize, &Shard)| shards.iter().skip(at).any(|later| Some(later.id) == shard.parent);
        if shards.iter().enumerate().any(precedes_parent) {
            sort::by_key(&mut shards, |shard| {
                (shard.end.is_none(), shard.end.map(|end| end.last))
            });
        }
        if let Some(stream) = self.stream_mut(id) {
            stream.shards = shards;
        }
    }

    /// Starts a shard chain, which reads the log at `route` unless it is closed. Returns it with its shards.
    fn start_shard_chain(
        &mut self,
        recording: &Rc<Recording>,
        history: History,
        route: Option<Route>,
        out: &mut Output<'_>,
    ) -> (ShardChainId, Vec<Shard>) {
        let id = ShardChainId(take(&mut self.next.shard_chain));
        let shard_chain = ShardChain::new(id, Rc::clone(recording), history);
        let shards = shard_chain.history().shards.clone();
        if let Some(route) = route {
            self.add_reader(route.partition, ActorId::ShardChain(id));
        }
        out.effects.push(Effect::ShardChain(Box::new(shard_chain), route));
        (id, shards)
    }

    /// True while a shard chain adds records.
    fn has_open_shard(&self, shard_chain: ShardChainId) -> bool {
        let shards = self.catalog.streams().iter().flat_map(|stream| &stream.shards);
        let mut own = shards.filter(|shard| shard.shard_chain == shard_chain);
        own.any(|shard| shard.end.is_none())
    }

    /// Ends the shard chains that read a partition's log: those of one stream, or of all. After a split, `children` continue them.
    pub(super) fn end_shard_chains(
        &mut self,
        partition: &Partition,
        stream: Option<&ChangeStream>,
        children: &[Partition],
        out: &mut Output<'_>,
    ) {
        let Some(readers) = self.readers.get_mut(&partition.id) else {
            return;
        };
        readers.retain(|reader| {
            let ActorId::ShardChain(shard_chain) = *reader else {
                return true;
            };
            let ends = stream.is_none_or(|stream| stream.shards.iter().any(|shard| shard.shard_chain == shard_chain));
            if ends {
                out.effects.push(Effect::EndShardChain(Box::new(ShardChainEnd {
                    shard_chain,
                    partition: partition.clone(),
                    children: children.to_vec(),
                })));
            }
            !ends
        });
    }

    /// Lists the closed shards of a shard chain, and opens a child shard for each partition that continues it.
    pub(in crate::cluster) fn on_shard_chain_ended(
        &mut self,
        id: StreamId,
        end: &ShardChainEnd,
        shards: Vec<Shard>,
        out: &mut Output<'_>,
    ) {
        let parent = shards.last().and_then(|shard| Some((shard.id, shard.end?.last)));
        self.replace_shards(id, end.shard_chain, shards);
        if let Some((stream, (parent, last))) = self.stream_mut(id).zip(parent) {
            let recording = Recording::of(stream, out.runtime.numbers_by_date);
            let lanes = stream.shards.iter().map(|shard| shard.first.lane() + 1);
            let free = lanes.max().unwrap_or(0);
            for (lane, child) in (free..).zip(&end.children) {
                let mut history = History::new(child.first, last.next_of(lane));
                history.open(id, Some(parent), out.runtime.date().whole_ms());
                let (shard_chain, shards) = self.start_shard_chain(&recording, history, Some(child.route()), out);
                self.replace_shards(id, shard_chain, shards);
            }
        }
        self.tell_router(out);
    }

    /// Takes in a stream as it was stored, behind its table: restoring, before anything is served.
    pub(in crate::cluster) fn restore_stream(
        &mut self,
        mut stream: ChangeStream,
        histories: Vec<History>,
        out: &mut Output<'_>,
    ) {
        self.next.stream = self.next.stream.max(stream.id.0 + 1);
        stream.status = stream.status.settled();
        let id = stream.id;
        if let StreamStatus::Disabled(at) = stream.status {
            self.expire_stream(id, at, out);
        }
        self.catalog.streams_mut().push(Rc::new(stream));
        self.attach(id, histories, out);
        self.tell_router(out);
    }

    /// Disables a stream. It has every change that is committed by now, and no later one.
    pub(super) fn close_stream(&mut self, id: StreamId, out: &mut Output<'_>) {
        let Some(stream) = self.mark_disabled(id, out) else {
            return;
        };
        let partitions = self.layout.get(TableOrIndex::table(stream.table)).cloned();
        for partition in partitions.iter().flat_map(|partitions| partitions.all()) {
            self.end_shard_chains(partition, Some(&stream), &[], out);
        }
    }

    /// Sets the status of a stream that is disabled now, and schedules its removal. Returns it, unless it was disabled before.
    fn mark_disabled(&mut self, id: StreamId, out: &mut Output<'_>) -> Option<ChangeStream> {
        let now_ms = out.runtime.date().whole_ms();
        let transient = self.options.transient_states;
        let stream = self.stream_mut(id).filter(|stream| stream.status.is_recording())?;
        let status = StreamStatus::Disabling(now_ms);
        stream.status = if transient { status } else { status.settled() };
        let stream = stream.clone();
        self.expire_stream(id, now_ms, out);
        Some(stream)
    }

    fn expire_stream(&self, id: StreamId, disabled_ms: u64, out: &mut Output<'_>) {
        let expiry = Time::from_whole_ms(disabled_ms) + RETENTION;
        out.set_timer(out.runtime.until(expiry), Step::StreamExpired(id));
    }

    /// Forgets a stream that was disabled a day ago.
    pub(super) fn forget_stream(&mut self, id: StreamId, out: &mut Output<'_>) {
        let gone = self.catalog.streams().iter().filter(|stream| stream.id == id);
        let date = out.runtime.retention_date();
        // The timer is early if the clock has returned from a backward step.
        if date < out.runtime.date() && gone.clone().any(|stream| !has_expired(stream, date)) {
            return out.set_timer(
                Span::from_micros(out.runtime.lag().micros().saturating_add(RECHECK.micros())),
                Step::StreamExpired(id),
            );
        }
        let shard_chains = gone.flat_map(|stream| stream.shards.iter().map(|shard| shard.shard_chain));
        for shard_chain in shard_chains.collect::<Vec<_>>() {
            out.effects.push(Effect::DropShardChain(shard_chain));
        }
        self.catalog.streams_mut().retain(|stream| stream.id != id);
        self.tell_router(out);
    }

    /// The stream that a table has for callers, if it records.
    pub(super) fn own_stream(&self, table: TableId) -> Option<StreamId> {
        let own = |stream: &&Rc<ChangeStream>| {
            stream.table == table && stream.reader == StreamReader::Anyone && stream.status.is_recording()
        };
        self.catalog.streams().iter().find(own).map(|stream| stream.id)
    }

    /// Disables every stream of a deleted table. The shard chains end with their partitions, which may still commit writes in flight.
    pub(super) fn close_streams(&mut self, table: TableId, out: &mut Output<'_>) {
        let streams = self.catalog.streams().iter();
        let own: Vec<StreamId> = streams
            .filter(|stream| stream.table == table)
            .map(|stream| stream.id)
            .collect();
        for id in own {
            self.mark_disabled(id, out);
        }
        self.settle_streams(table);
    }

    /// Brings the states of a table's streams to rest.
    pub(super) fn settle_streams(&mut self, table: TableId) {
        for stream in self.catalog.streams_mut() {
            if stream.table == table && stream.status != stream.status.settled() {
                Rc::make_mut(stream).status = stream.status.settled();
            }
        }
    }
}
