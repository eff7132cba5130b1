//! Elections: how the members of a partition notice that their leader is silent, and agree on the next one.
//!
//! 1. A member's grant runs out. It asks the others whether they still hear the leader, and keeps still while a majority does not say
//!    that they would promise. So a replica that was cut off does not unseat a healthy leader when it returns.
//! 2. It takes the next ballot with its seat, promises it to itself, and asks the others for theirs. A member promises a ballot once, and
//!    only when it is bound to nobody else. With the promise it hands over its log.
//! 3. With a majority of promises, the best of these logs becomes the candidate's: the one whose last entry has the greatest ballot, then
//!    the longest. Whatever was committed is in it. The candidate leads, and begins with an entry of its own. When that is committed,
//!    everything before it is, and the leader serves.
//!
//! Log replicas promise, but never run. So the newest entry may lie on a replica that cannot lead; that is why promises carry logs.
//!
//! Members may disagree about who is counted, because one of them has not heard of a change. Then the one that could lead may not know the
//! one whose promise it needs. So all of them ask, log replicas too, and whoever answers is sent what it does not know to be committed.

use super::core::{Accepted, Grant};
use super::follower::Follower;
use super::id::{ActorId, Ballot, ReplicaId, Seat, SequenceNumber};
use super::leader::Leader;
use super::log::Entry;
use super::{Event, Message, Outbox, Progress, Replica, Role};
use crate::canary::{Canary, is_in};
use crate::features::Feature;
use crate::time::{Span, Time};
use std::rc::Rc;

/// What members say about who leads.
#[derive(Clone, Debug)]
pub enum Election {
    /// A timer that the replica has set; later ones take its place.
    Alarm {
        /// Counts them.
        number: u32,
    },
    /// The leader is there.
    Heartbeat {
        /// The leader's.
        ballot: Ballot,
        /// Until when it may answer reads if a majority hears this, by its own clock.
        lease_until: Time,
        /// How long the receiver is to promise nobody else.
        grant: Span,
    },
    /// The grant is given.
    Heard {
        /// From the heartbeat.
        ballot: Ballot,
        /// From the heartbeat.
        lease_until: Time,
    },
    /// Would the receiver promise a ballot to the sender?
    Ask {
        /// What the sender has promised.
        ballot: Ballot,
    },
    /// The answer.
    Silent {
        /// From the question.
        ballot: Ballot,
        /// False if the receiver is bound to somebody else, whom it hears.
        is_silent: bool,
        /// What the answering member knows to be committed.
        committed: SequenceNumber,
    },
    /// What the receiver did not know to be committed.
    Committed {
        /// What the sender has promised: no later leader lacks these entries.
        ballot: Ballot,
        /// Pointers, no copy.
        entries: Vec<Rc<Entry>>,
    },
    /// The sender wants to lead.
    Campaign {
        /// Under this ballot.
        ballot: Ballot,
        /// What it knows to be committed.
        committed: SequenceNumber,
        /// A leadership that has ended by a planned hand-over: grants to it bind nobody.
        released: Option<Ballot>,
    },
    /// The promise, and the sender's log behind what the candidate knows to be committed.
    Promised {
        /// From the campaign.
        ballot: Ballot,
        /// The log.
        log: Offered,
    },
    /// A leader has stopped serving, and wants the receiver to follow it.
    Succeed {
        /// The leadership that has ended.
        ballot: Ballot,
    },
}

/// A log that comes with a promise.
#[derive(Clone, Debug)]
pub struct Offered {
    /// The ballot of its last entry.
    pub last_ballot: Ballot,
    /// The place of its last entry.
    pub last: SequenceNumber,
    /// Its end: pointers, no copy.
    pub entries: Vec<Rc<Entry>>,
}

impl Election {
    /// Its name, for the trace.
    pub fn kind(&self) -> &'static str {
        match self {
            Election::Alarm { .. } => "Alarm",
            Election::Heartbeat { .. } => "Heartbeat",
            Election::Heard { .. } => "Heard",
            Election::Ask { .. } => "Ask",
            Election::Silent { .. } => "Silent",
            Election::Committed { .. } => "Committed",
            Election::Campaign { .. } => "Campaign",
            Election::Promised { .. } => "Promised",
            Election::Succeed { .. } => "Succeed",
        }
    }
}

/// How far a member is on its way to lead.
#[derive(Clone, Debug, Default)]
pub(super) enum Candidacy {
    /// It follows.
    #[default]
    None,
    /// It asks whether the leader is silent; these say so.
    Asking(Vec<ReplicaId>),
    /// It runs; these have promised.
    Running(Vec<(ReplicaId, Offered)>),
}

impl Replica {
    /// Takes in a word about who leads.
    #[cold]
    #[inline(never)]
    pub(super) fn on_election(&mut self, from: ActorId, message: Election, out: &mut impl Outbox) {
        Feature::Simulation.assert_built();
        let ActorId::Replica(sender) = from else {
            unreachable!("only replicas talk about who leads");
        };
        match message {
            Election::Alarm { number } if number == self.alarm => self.on_alarm(out),
            Election::Alarm { .. } => {}
            Election::Heartbeat {
                ballot,
                lease_until,
                grant,
            } => {
                if self.heed(from, ballot, out) {
                    self.core.heard_at = out.clock();
                    self.core.word = self.core.word.max(grant);
                    self.bind(ballot, out.clock() + grant);
                    out.elect(sender, Election::Heard { ballot, lease_until });
                }
            }
            Election::Heard { ballot, lease_until } => {
                if let Role::Leader(leader) = &mut self.role
                    && ballot == self.core.promised
                {
                    leader.on_heard(&mut self.core, sender, lease_until, out);
                }
            }
            Election::Ask { ballot } => {
                let seat = self.core.members.get(sender).map(|member| member.seat);
                let silent = Election::Silent {
                    ballot,
                    is_silent: self.may_count(sender) && self.may_promise(seat, None, out),
                    committed: self.core.committed,
                };
                out.elect(sender, silent);
            }
            Election::Silent {
                ballot,
                is_silent,
                committed,
            } => {
                self.tell_committed(sender, committed, out);
                self.on_silent(sender, ballot, is_silent, out);
            }
            Election::Committed { ballot, entries } => self.on_committed(ballot, &entries, out),
            Election::Campaign {
                ballot,
                committed,
                released,
            } => self.on_campaign(sender, ballot, committed, released, out),
            Election::Promised { ballot, log } => self.on_promised(sender, ballot, log, out),
            Election::Succeed { ballot } => {
                let may_lead = self.is_full() && matches!(self.role, Role::Follower(_));
                if ballot == self.core.promised && may_lead {
                    // The leader has served until it sent this, however old its last heartbeat is.
                    self.core.heard_at = self.core.heard_at.max(out.clock());
                    self.run(Some(ballot), out);
                }
            }
        }
    }

    /// Gives a leadership a member's word, unless it has it for ever.
    fn bind(&mut self, ballot: Ballot, until: Time) {
        let is_same = self.core.grant.ballot == ballot;
        if !is_same || self.core.grant.until < until {
            self.core.grant = Grant { ballot, until };
        }
        if let Role::Follower(follower) = &mut self.role {
            follower.candidacy = Candidacy::None;
        }
    }

    /// True if a replica may be promised something. Whoever is not counted any more does not know it. A replica that is to join knows nobody
    /// yet, and may be counted already: its promise may be the one that is missing.
    fn may_count(&self, replica: ReplicaId) -> bool {
        let members = &self.core.members;
        members.get(replica).is_some() || members.all().next().is_none()
    }

    /// True if the replica's word to others does not keep it from promising something to the member on a seat. A leadership that has the grant
    /// may be followed at once by another of the same replica, and by one that it has released the grant for: it does not serve any more.
    fn may_promise(&self, seat: Option<Seat>, released: Option<Ballot>, out: &mut impl Outbox) -> bool {
        let grant = self.core.grant;
        let bound_until = match &self.role {
            Role::Leader(leader) => leader.lease(),
            Role::Follower(_) | Role::Mirror(_) => grant.until,
        };
        let is_own = matches!(self.role, Role::Follower(_)) && Some(grant.ballot.seat()) == seat;
        is_own || released == Some(grant.ballot) || (bound_until != Time::MAX && out.clock() >= bound_until)
    }

    /// Sets the one timer of the replica.
    pub(super) fn set_alarm(&mut self, after: Span, out: &mut impl Outbox) {
        self.alarm = self.alarm.wrapping_add(1);
        out.alarm(after, self.alarm);
    }

    fn on_alarm(&mut self, out: &mut impl Outbox) {
        if !self.core.is_watched() {
            return;
        }
        if let Role::Leader(leader) = &mut self.role {
            leader.beat(&mut self.core, out);
            return self.set_alarm_for_beat(out);
        }
        let due = self.core.grant.until + self.stagger(out);
        let now = out.clock();
        if now < due {
            self.set_alarm(due.since(now), out);
        } else {
            self.ask(out);
        }
    }

    fn set_alarm_for_beat(&mut self, out: &mut impl Outbox) {
        let (timing, now) = (out.timing(), out.clock());
        let next = timing.beat(now) + timing.heartbeat();
        self.set_alarm(next.since(now), out);
    }

    fn stagger(&self, out: &mut impl Outbox) -> Span {
        let own = self
            .core
            .members
            .all()
            .position(|member| member.replica == self.core.id);
        Span::from_micros(out.timing().stagger().micros() * own.unwrap_or(0) as u64)
    }

    /// True if the replica holds rows, and is counted.
    pub(super) fn is_full(&self) -> bool {
        self.core.has_rows && self.core.members.get(self.core.id).is_some()
    }

    /// The other members.
    pub fn others(&self) -> Vec<ReplicaId> {
        let others = self.core.members.all().map(|member| member.replica);
        others.filter(|other| *other != self.core.id).collect()
    }

    /// Asks the others whether the leader is silent, and again after a while. A log replica does not run, but may know what they do not.
    fn ask(&mut self, out: &mut impl Outbox) {
        let Role::Follower(follower) = &mut self.role else {
            return;
        };
        follower.candidacy = Candidacy::Asking(vec![self.core.id]);
        let ballot = self.core.promised;
        for other in self.others() {
            out.elect(other, Election::Ask { ballot });
        }
        let again = out.timing().ask_again() + self.stagger(out);
        self.set_alarm(again, out);
        self.run_if_silent(out);
    }

    fn on_silent(&mut self, from: ReplicaId, ballot: Ballot, is_silent: bool, out: &mut impl Outbox) {
        if let Role::Follower(follower) = &mut self.role
            && let Candidacy::Asking(silent) = &mut follower.candidacy
            && ballot == self.core.promised
            && is_silent
            && !silent.contains(&from)
        {
            silent.push(from);
            self.run_if_silent(out);
        }
    }

    fn run_if_silent(&mut self, out: &mut impl Outbox) {
        if self.is_full()
            && let Role::Follower(follower) = &self.role
            && let Candidacy::Asking(silent) = &follower.candidacy
            && self.core.members.is_majority(|member| silent.contains(&member))
        {
            out.trace(Event::LeaderLost {
                ballot: self.core.grant.ballot,
            });
            self.run(None, out);
        }
    }

    /// Tells another member what it does not know to be committed.
    fn tell_committed(&self, to: ReplicaId, committed: SequenceNumber, out: &mut impl Outbox) {
        let entries = self.committed_after(committed);
        if !entries.is_empty() {
            let ballot = self.core.promised;
            out.elect(to, Election::Committed { ballot, entries });
        }
    }

    /// Learns from another member what is committed. Whoever hears a leader learns it from that one.
    fn on_committed(&mut self, ballot: Ballot, entries: &[Rc<Entry>], out: &mut impl Outbox) {
        if matches!(self.role, Role::Leader(_)) || out.clock() < self.core.grant.until {
            return;
        }
        if ballot > self.core.promised {
            self.step_down(ballot, out);
        }
        // Every leader from that ballot on has these entries, so they are verified for it.
        let follow_on = entries
            .iter()
            .take_while(|entry| self.core.accept(entry) != Accepted::Early);
        if let Some(last) = follow_on.last() {
            self.core.learn(Progress {
                committed: last.sequence,
                trimmed: SequenceNumber::ZERO,
            });
        }
    }

    /// Runs for the next ballot.
    fn run(&mut self, released: Option<Ballot>, out: &mut impl Outbox) {
        let ballot = self.core.promised.next(self.core.seat);
        self.follow(ballot);
        let committed = self.core.committed;
        for other in self.others() {
            let campaign = Election::Campaign {
                ballot,
                committed,
                released,
            };
            out.elect(other, campaign);
        }
        if let Role::Follower(follower) = &mut self.role {
            follower.candidacy = Candidacy::Running(Vec::new());
        }
        let again = out.timing().ask_again() + self.stagger(out);
        self.set_alarm(again, out);
        self.lead_if_promised(out);
    }

    fn on_campaign(
        &mut self,
        from: ReplicaId,
        ballot: Ballot,
        committed: SequenceNumber,
        released: Option<Ballot>,
        out: &mut impl Outbox,
    ) {
        let is_again = ballot == self.core.promised && is_in(Canary::SharedBallots);
        if ballot <= self.core.promised && !is_again {
            let ballot = self.core.promised;
            return out.tell(ActorId::Replica(from), Message::Superseded { ballot });
        }
        if !self.may_count(from) || !self.may_promise(Some(ballot.seat()), released, out) {
            return;
        }
        if !is_again {
            self.step_down(ballot, out);
        }
        let log = &self.core.log;
        let offered = Offered {
            last_ballot: log.last_ballot(),
            last: log.last(),
            entries: log.behind(committed.max(log.trimmed())).cloned().collect(),
        };
        out.elect(from, Election::Promised { ballot, log: offered });
        // The candidate gets some time.
        let after = out.timing().ask_again() + self.stagger(out);
        self.set_alarm(after, out);
    }

    fn on_promised(&mut self, from: ReplicaId, ballot: Ballot, log: Offered, out: &mut impl Outbox) {
        if let Role::Follower(follower) = &mut self.role
            && let Candidacy::Running(promises) = &mut follower.candidacy
            && ballot == self.core.promised
            && promises.iter().all(|(known, _)| *known != from)
        {
            promises.push((from, log));
            self.lead_if_promised(out);
        }
    }

    /// Becomes the leader once a majority has promised.
    fn lead_if_promised(&mut self, out: &mut impl Outbox) {
        let Role::Follower(follower) = &mut self.role else {
            return;
        };
        let Candidacy::Running(promises) = &follower.candidacy else {
            return;
        };
        let own = self.core.id;
        let has_promised = |member| member == own || promises.iter().any(|(known, _)| *known == member);
        if !self.core.members.is_majority(has_promised) {
            return;
        }
        let best = promises.iter().max_by_key(|(_, log)| (log.last_ballot, log.last));
        let own_log = (self.core.log.last_ballot(), self.core.log.last());
        if let Some((_, log)) = best.filter(|(_, log)| (log.last_ballot, log.last) > own_log) {
            out.trace(Event::AdoptedLog { last: log.last });
            let follows_on = log
                .entries
                .iter()
                .all(|entry| self.core.accept(entry) != Accepted::Early);
            if !follows_on || self.core.log.last() != log.last {
                // What is between is trimmed there: somebody else must lead, and gets the time for it.
                out.trace(Event::GaveUp {
                    last: self.core.log.last(),
                });
                follower.candidacy = Candidacy::None;
                let after = out.timing().grant();
                return self.set_alarm(after, out);
            }
            // The log may say that others are counted.
            if !self.core.members.is_majority(has_promised) {
                follower.candidacy = Candidacy::None;
                return;
            }
        }
        self.lead(out);
    }

    /// Leads, under the ballot that it has promised itself.
    fn lead(&mut self, out: &mut impl Outbox) {
        let mut leader = Leader::take_over(&mut self.core);
        self.core.grant = Grant {
            ballot: self.core.promised,
            until: Time::from_micros(0),
        };
        leader.begin(&mut self.core, out);
        self.role = Role::Leader(Box::new(leader));
        self.set_alarm_for_beat(out);
    }

    /// Follows whoever leads under a ballot, and forgets what it was told under others.
    pub(super) fn follow(&mut self, ballot: Ballot) {
        self.core.promise(ballot);
        self.role = Role::Follower(Follower::default());
    }
}
