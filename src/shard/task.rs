//! A deterministic scheduler for a shard's tasks.
//!
//! Tasks are polled in the order in which they were spawned, until none makes progress. There are no wakers: every wait is a condition. While
//! the cluster is stalled, no wait ends, and the task whose work has stalled it continues first. So the code between two waits is atomic
//! even if it [executes](Node::execute) work on stored rows.
//!
//! A request may need several tasks, so clients' requests [start one at a time](Node::enqueue), each when no task can continue.

use super::node::Node;
use super::queue::Queue;
use super::tracker;
use crate::cluster::{Cluster, Ticket};
use crate::error::Error;
use crate::executor::OwnedRequest;
use crate::request::plan::Outcome;
use crate::time::{Calendar, Span, Time};
use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

pub type Task<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

#[derive(Default)]
pub struct Scheduler {
    now: Cell<Time>,
    pub calendar: Cell<Calendar>,
    has_progressed: Cell<bool>,
    deadline: Cell<Option<Time>>,
    spawned: RefCell<Vec<Task<'static, ()>>>,
    pub queue: RefCell<Queue>,
}

impl Scheduler {
    pub fn advance_to(&self, now: Time) {
        self.now.set(self.now.get().max(now));
    }

    fn poll_until_idle(&self, tasks: &mut Vec<Task<'static, ()>>) {
        let mut context = Context::from_waker(Waker::noop());
        self.has_progressed.set(true);
        while self.has_progressed.replace(false) {
            self.deadline.set(None);
            self.queue.borrow_mut().release_holds();
            tasks.append(&mut self.spawned.take());
            tasks.retain_mut(|task| task.as_mut().poll(&mut context).is_pending());
        }
    }

    /// Keeps queued requests from overtaking a waiting task. Its condition calls this at each poll.
    pub fn hold_queue(&self) {
        self.queue.borrow_mut().hold();
    }

    pub fn drop_unstarted(&self) {
        drop((self.spawned.take(), self.queue.take()));
    }

    pub fn deadline(&self) -> Option<Time> {
        self.deadline.get()
    }
}

impl Node {
    pub fn now(&self) -> Time {
        self.scheduler.now.get()
    }

    pub fn date(&self) -> Time {
        self.scheduler.calendar.get().date(self.now())
    }

    /// Runs all tasks as far as they can get.
    pub fn run(&self, tasks: &mut Vec<Task<'static, ()>>) {
        loop {
            self.scheduler.poll_until_idle(tasks);
            if self.is_blocked() {
                return;
            }
            let Some(request) = self.scheduler.queue.borrow_mut().pop(self) else {
                return;
            };
            tasks.push(request);
        }
    }

    pub fn spawn(self: &Rc<Self>, task: impl Future<Output = ()> + 'static) {
        self.scheduler.spawned.borrow_mut().push(self.task_of(task));
    }

    /// Spawns a client's request once all earlier ones have run as far as they can get.
    pub fn enqueue(self: &Rc<Self>, task: impl Future<Output = ()> + 'static, request: Option<OwnedRequest>) {
        self.scheduler.queue.borrow_mut().push(self.task_of(task), request);
    }

    fn task_of(self: &Rc<Self>, future: impl Future<Output = ()> + 'static) -> Task<'static, ()> {
        let node = Rc::clone(self);
        Box::pin(async move {
            node.until(|| true).await;
            future.await;
        })
    }

    /// Waits until `poll` returns a value. It is called whenever anything may have changed.
    pub fn wait<T>(&self, mut poll: impl FnMut() -> Option<T>) -> impl Future<Output = T> {
        poll_fn(move |_| match self.is_blocked() {
            true => Poll::Pending,
            false => self.resume_with(poll()),
        })
    }

    pub fn until(&self, mut condition: impl FnMut() -> bool) -> impl Future<Output = ()> {
        self.wait(move || condition().then_some(()))
    }

    /// Waits for a condition, but no longer than `timeout`. Returns whether it holds.
    pub fn within(&self, timeout: Span, mut condition: impl FnMut() -> bool) -> impl Future<Output = bool> {
        let deadline = self.now() + timeout;
        self.wait(move || match condition() {
            true => Some(true),
            false => self.has_passed(deadline).then_some(false),
        })
    }

    /// Waits for the result of a task, but no longer than `timeout`. The task runs to its end in any case.
    pub async fn timeout<T: 'static>(
        self: &Rc<Self>,
        timeout: Span,
        task: impl Future<Output = T> + 'static,
    ) -> Option<T> {
        let result = Rc::new(RefCell::new(None));
        let slot = Rc::clone(&result);
        self.spawn(async move { drop(slot.replace(Some(task.await))) });
        self.within(timeout, || result.borrow().is_some()).await;
        result.take()
    }

    pub fn sleep(&self, span: Span) -> impl Future<Output = bool> {
        self.within(span, || false)
    }

    /// Sets a timer unless the time has passed.
    fn has_passed(&self, time: Time) -> bool {
        let has_passed = self.now() >= time;
        if !has_passed {
            let deadline = &self.scheduler.deadline;
            deadline.set(Some(deadline.get().map_or(time, |other| other.min(time))));
        }
        has_passed
    }

    fn is_blocked(&self) -> bool {
        self.fence.is_exclusive.get() || self.executor().cluster.is_stalled()
    }

    fn resume_with<T>(&self, value: Option<T>) -> Poll<T> {
        self.scheduler.has_progressed.update(|has| has || value.is_some());
        value.map_or(Poll::Pending, Poll::Ready)
    }

    /// Submits work to the local cluster, and waits for its outcome. No other task runs meanwhile.
    pub async fn execute(&self, submit: impl FnOnce(&mut Cluster) -> Ticket) -> Result<Outcome, Error> {
        self.until(|| true).await;
        self.fence.is_exclusive.set(true);
        let ticket = submit(&mut self.executor().cluster);
        self.executor().pending.awaited = Some((ticket, None));
        poll_fn(|_| self.resume_with(self.take_outcome())).await
    }

    fn take_outcome(&self) -> Option<Result<Outcome, Error>> {
        let mut executor = self.executor();
        executor.collect();
        if executor.cluster.is_stalled() {
            return None;
        }
        let (_, outcome) = executor.pending.awaited.take_if(|(_, outcome)| outcome.is_some())?;
        self.fence.is_exclusive.set(false);
        tracker::track(self, &executor.cluster);
        outcome
    }

    /// Runs futures concurrently, and returns their results in order.
    pub async fn join<'a, T: 'a>(&'a self, futures: impl Iterator<Item = impl Future<Output = T> + 'a>) -> Vec<T> {
        let start = |future| -> (Task<'a, T>, Option<T>) {
            let started = async move {
                self.until(|| true).await;
                future.await
            };
            (Box::pin(started), None)
        };
        let mut tasks: Vec<_> = futures.map(start).collect();
        poll_fn(|context| {
            for (task, result) in tasks.iter_mut().filter(|(_, result)| result.is_none()) {
                if let Poll::Ready(value) = task.as_mut().poll(context) {
                    *result = Some(value);
                }
            }
            self.resume_with(tasks.iter().all(|(_, result)| result.is_some()).then_some(()))
        })
        .await;
        tasks.into_iter().filter_map(|(_, result)| result).collect()
    }
}
