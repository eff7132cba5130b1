//! A run from beginning to end: requests at random, several at once, while things go wrong as planned. Then everything is mended, and must
//! come to rest.

mod judge;
mod requests;

use super::history::{Act, History, Key};
use super::plan::Blow;
use super::report::{Finding, Report, SimOptions};
use super::table::{TABLE, table_spec};
use super::witness::Witness;
use super::{blows, checks};
use crate::cluster::{
    ActorId, AdminOptions, Cluster, ClusterOptions, PartitionId, Purpose, Random, Ticket, TraceLevel,
};
use crate::request::plan::{Control, Source, Work};
use crate::table::Table;
use crate::time::{Span, Time};
use std::collections::BTreeMap;
use std::rc::Rc;

/// When every run begins.
const START: Time = Time::from_micros(1_893_456_000_000_000);

/// How long a mended cluster may take to come to rest.
const RECOVERY: Span = Span::from_ms(60_000);

const SLOW_RECOVERY: Span = Span::from_ms(240_000);

/// A request that has not been answered.
struct Asked {
    what: What,
    /// Elections that there had been when it was sent.
    elections: usize,
}

enum What {
    Write(Act, Key),
    Writes(Vec<(Act, Key)>),
    Transaction(Act, Vec<Key>),
    /// Reads, consistent or not.
    Reads(Act, Vec<Key>, bool),
    /// Reads of one moment.
    TransactionOfReads(Act, Vec<Key>),
    Walk {
        act: Act,
        source: Source,
        forward: bool,
        consistent: bool,
    },
    Change,
}

struct Run {
    options: SimOptions,
    /// Of the present request. Each has a sequence of its own, so that it stays the same when others are left out.
    random: Random,
    /// The number of the present request.
    request: u32,
    /// Counts the images that it has made.
    images: u64,
    /// The partition that it is about.
    about: PartitionId,
    cluster: Cluster,
    witness: Witness,
    history: History,
    asked: BTreeMap<Ticket, Asked>,
    now: Time,
}

/// Runs a simulation.
///
/// # Errors
/// The first thing that is not as it must be.
pub fn run(options: SimOptions) -> Result<Report, Finding> {
    let mut run = Run::new(options);
    run.create()?;
    for request in 1..=run.options.requests {
        if !run.options.plan.skips(request) {
            run.begin(request);
            run.operate()?;
        }
        run.strike(request)?;
    }
    if let Some(print) = run.options.print {
        print("== mend");
    }
    blows::mend(&mut run.cluster, run.options.network);
    run.witness.look_at_all(&run.cluster)?;
    // What was begun on a slow network takes its time.
    let slow = run
        .options
        .plan
        .steps
        .iter()
        .any(|step| matches!(step.blow, Blow::Network(_)));
    run.pass_to(run.now + if slow { SLOW_RECOVERY } else { RECOVERY })?;
    run.check_rest()?;
    let stale_reads = run.judge()?;
    Ok(Report {
        writes: run.history.done(),
        stale_reads,
        noted: run.cluster.trace().total(),
        notes: run.cluster.trace().events().cloned().collect(),
        took: run.now.since(START),
        ended: run.cluster.now(),
        reached: run.witness.reached,
    })
}

impl Run {
    fn new(options: SimOptions) -> Self {
        let mut cluster = Cluster::new(ClusterOptions {
            seed: options.seed,
            network: options.network,
            admin: AdminOptions {
                transient_states: options.transient_states,
                partitions: options.partitions,
                history_days: None,
            },
            throttling: false,
            is_paced: false,
            numbers_by_date: false,
            split_bytes: options.split_bytes,
            collection_bytes: None,
        });
        cluster.set_trace_level(TraceLevel::Messages);
        cluster.step_by_message();
        Run {
            random: Random::new(options.seed, Purpose::Workload),
            options,
            request: 0,
            images: 0,
            about: PartitionId(0),
            cluster,
            witness: Witness::default(),
            history: History::default(),
            asked: BTreeMap::new(),
            now: START,
        }
    }

    fn create(&mut self) -> Result<(), Finding> {
        let spec = table_spec(&mut self.random);
        self.ask(Work::Control(Control::Create(Box::new(spec))), What::Change)?;
        self.settle()
    }

    fn table(&self) -> Result<Rc<Table>, Finding> {
        self.cluster.catalog().usable(TABLE).cloned().ok_or(Finding::Unplaced)
    }

    fn ask(&mut self, work: Work, what: What) -> Result<(), Finding> {
        self.pass_to(self.now)?;
        let ticket = self.cluster.submit(self.now, work);
        let elections = self.witness.reached.elections;
        self.asked.insert(ticket, Asked { what, elections });
        self.pass_to(self.now)
    }

    fn begin(&mut self, request: u32) {
        self.request = request;
        self.images = 0;
        let own = self.options.seed.wrapping_mul(0x1_0001) + u64::from(request);
        self.random = Random::new(own.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 8, Purpose::Workload);
    }

    /// Lets some time pass, or none; then does one thing.
    fn operate(&mut self) -> Result<(), Finding> {
        while self.asked.len() >= self.options.concurrency {
            self.pass_to_next()?;
        }
        match self.random.below(24) {
            0..8 => {
                let gap = Span::from_micros(self.random.below(20_000));
                self.pass_to(self.now + gap)?;
            }
            8 => {
                let gap = Span::from_ms(self.random.below(2_000));
                self.pass_to(self.now + gap)?;
            }
            _ => {}
        }
        match self.random.below(100) {
            0..28 => self.write(),
            28..38 => self.write_many(),
            38..48 => self.transact(),
            48..54 => self.transact_reads(),
            54..68 => self.read(true),
            68..78 => self.read(false),
            78..84 => self.read_many(),
            84..98 => self.walk(),
            _ => self.change_index(),
        }
    }

    /// Lets go wrong what is planned behind a request.
    fn strike(&mut self, request: u32) -> Result<(), Finding> {
        let steps: Vec<_> = self.options.plan.after(request).collect();
        for step in steps {
            for _ in 0..step.messages {
                let Some(next) = self.cluster.next_deadline() else {
                    break;
                };
                self.now = self.now.max(next);
                self.deliver(self.now)?;
            }
            let noted = self.cluster.trace().total();
            if let Some(print) = self.options.print {
                print(&format!("== {request} {}", step.blow));
            }
            let wait = blows::strike(&mut self.cluster, self.about, step.blow);
            if let Some(print) = self.options.print {
                self.print_notes(noted, print);
            }
            self.witness.look_at_all(&self.cluster)?;
            self.pass_to(self.now + wait)?;
        }
        Ok(())
    }

    /// Delivers one message, and looks at whoever got it. False if there is none by then.
    fn deliver(&mut self, until: Time) -> Result<bool, Finding> {
        let noted = self.cluster.trace().total();
        let Some(to) = self.cluster.deliver_next(until) else {
            return Ok(false);
        };
        if let Some(print) = self.options.print {
            self.print_notes(noted, print);
        }
        match to {
            ActorId::Replica(id) => self.witness.look(&self.cluster, id)?,
            ActorId::Router => self.take_answers()?,
            ActorId::Admin
            | ActorId::Coordinator
            | ActorId::Propagator(_)
            | ActorId::ShardChain(_)
            | ActorId::Sweeper(_) => {}
        }
        Ok(true)
    }

    fn print_notes(&self, noted: u64, print: fn(&str)) {
        let trace = self.cluster.trace();
        let new = (trace.total() - noted) as usize;
        for note in trace.events().skip(trace.events().len().saturating_sub(new)) {
            let since = note.at.since(START).as_ms();
            print(&format!("{since:.3} {:?} {:?}", note.actor, note.kind));
        }
    }

    fn pass_to(&mut self, until: Time) -> Result<(), Finding> {
        while self.deliver(until)? {}
        self.now = self.now.max(until);
        self.cluster.step(self.now);
        self.take_answers()
    }

    fn pass_to_next(&mut self) -> Result<(), Finding> {
        let Some(next) = self.cluster.next_deadline() else {
            return Err(Finding::Unanswered {
                requests: self.asked.len(),
            });
        };
        self.pass_to(self.now.max(next))
    }

    fn settle(&mut self) -> Result<(), Finding> {
        while self.cluster.next_deadline().is_some() {
            self.pass_to_next()?;
        }
        match self.asked.len() {
            0 => Ok(()),
            requests => Err(Finding::Unanswered { requests }),
        }
    }

    /// Everything is mended, and has had its time.
    fn check_rest(&mut self) -> Result<(), Finding> {
        if !self.asked.is_empty() {
            return Err(Finding::Unanswered {
                requests: self.asked.len(),
            });
        }
        let next = self.cluster.next_deadline().map(|next| next.since(self.now));
        let (is_watched, transactions) = (
            self.cluster.has_active_partitions(),
            self.cluster.coordinator().pending(),
        );
        if next.is_some() || is_watched || transactions > 0 {
            let notes = self.cluster.trace().events();
            let skipped = notes.len().saturating_sub(12);
            return Err(Finding::Restless {
                is_watched,
                transactions,
                next,
                last: notes.skip(skipped).map(|note| format!("{note:?}")).collect(),
            });
        }
        checks::at_rest(&self.cluster, &*self.table()?, &self.truth())
    }
}
