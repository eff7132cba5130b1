//! Breadth-first search of all reachable states, with a trace to the first violation.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::fmt::Write;
use std::hash::{BuildHasherDefault, Hasher};
use std::rc::Rc;

use crate::protocol::{Action, Model, fault_actions};
use crate::state::{State, Violation};

/// A violation, and the actions that lead to it.
pub struct Counterexample {
    pub violation: Violation,
    pub trace: String,
}

/// States are hashed byte by byte, for which the default hasher is several times slower.
#[derive(Default)]
struct StateHasher(u64);

impl Hasher for StateHasher {
    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|&byte| self.write_u8(byte));
    }

    fn write_u8(&mut self, value: u8) {
        self.write_usize(value.into());
    }

    fn write_usize(&mut self, value: usize) {
        self.0 = (self.0.rotate_left(5) ^ value as u64).wrapping_mul(0x517c_c1b7_2722_0a95);
    }

    fn finish(&self) -> u64 {
        self.0.rotate_left(26)
    }
}

struct Node {
    state: Rc<State>,
    /// The node and the action by which the search first reached this one.
    origin: Option<(usize, Action)>,
    /// The nodes that reach this one by an action of a fault-free run.
    predecessors: Vec<usize>,
}

#[derive(Default)]
struct Graph {
    nodes: Vec<Node>,
    positions: HashMap<Rc<State>, usize, BuildHasherDefault<StateHasher>>,
}

impl Graph {
    fn insert(&mut self, state: State, origin: Option<(usize, Action)>) -> usize {
        match self.positions.entry(Rc::new(state)) {
            Entry::Occupied(entry) => *entry.get(),
            Entry::Vacant(entry) => {
                self.nodes.push(Node {
                    state: Rc::clone(entry.key()),
                    origin,
                    predecessors: Vec::new(),
                });
                *entry.insert(self.nodes.len() - 1)
            }
        }
    }

    fn expand(&mut self, model: &Model, from: usize, actions: fn(&Model, &State) -> Vec<Action>) {
        let state = Rc::clone(&self.nodes[from].state);
        for action in actions(model, &state) {
            if let Some(next) = model.apply(&state, action) {
                let to = self.insert(next, Some((from, action)));
                if action.is_progress(&state) {
                    self.nodes[to].predecessors.push(from);
                }
            }
        }
    }
}

/// Checks the invariants in every state, and that every state can finish without faults. Returns the number of states.
pub fn check(model: &Model) -> Result<usize, Counterexample> {
    let mut graph = Graph::default();
    graph.insert(State::new(model.scenario.rows), None);
    // Each round allows one more fault. A state that an earlier round has reached is not expanded again.
    let (mut round_start, mut current) = (0, 0);
    for faults in 0..=model.faults {
        while current < graph.nodes.len() {
            if let Some(violation) = graph.nodes[current].state.violation() {
                return Err(counterexample(&graph.nodes, current, violation));
            }
            graph.expand(model, current, Model::actions);
            current += 1;
        }
        if faults < model.faults {
            (round_start..current).for_each(|position| graph.expand(model, position, |_, state| fault_actions(state)));
            round_start = current;
        }
    }

    let nodes = graph.nodes;
    let mut can_finish: Vec<bool> = nodes.iter().map(|node| model.is_finished(&node.state)).collect();
    let mut stack: Vec<usize> = (0..nodes.len()).filter(|&position| can_finish[position]).collect();
    while let Some(position) = stack.pop() {
        for &predecessor in &nodes[position].predecessors {
            if !std::mem::replace(&mut can_finish[predecessor], true) {
                stack.push(predecessor);
            }
        }
    }
    match can_finish.iter().position(|can| !can) {
        Some(position) => Err(counterexample(&nodes, position, Violation::CannotFinish)),
        None => Ok(nodes.len()),
    }
}

fn counterexample(nodes: &[Node], last: usize, violation: Violation) -> Counterexample {
    let origins = std::iter::successors(nodes[last].origin, |&(position, _)| nodes[position].origin);
    let mut trace = String::new();
    for (position, action) in origins.collect::<Vec<_>>().into_iter().rev() {
        write!(trace, "  {action:?}").unwrap();
        if let Action::Message(index, _) = action {
            write!(trace, ": {:?}", nodes[position].state.network[index]).unwrap();
        }
        trace.push('\n');
    }
    Counterexample { violation, trace }
}
