//! Makes a failing plan smaller, as long as it fails.

use super::plan::{Plan, Step};

/// Runs that are made to find a smaller plan.
pub(super) const RUNS_MAX: usize = 600;

/// Leaves out what is not needed: half of the faults, then less, then requests in the same way. `fails` tells whether a plan still does.
pub fn shrink(plan: &Plan, requests: u32, mut fails: impl FnMut(&Plan) -> bool) -> Plan {
    let mut runs = 0;
    // What is not small by then is small enough.
    let mut fails = |plan: &Plan| {
        runs += 1;
        runs <= RUNS_MAX && fails(plan)
    };
    let mut best = plan.clone();
    let steps = |steps: &[Step], best: &Plan| Plan {
        steps: steps.to_vec(),
        skipped: best.skipped.clone(),
    };
    let mut kept: Vec<u32> = (1..=requests).filter(|request| !plan.skips(*request)).collect();
    loop {
        let before = (best.steps.len(), kept.len());
        let fewer = fewer(&best.steps, |left| fails(&steps(left, &best)));
        best = steps(&fewer, &best);
        let without = |kept: &[u32]| Plan {
            steps: best.steps.clone(),
            skipped: gaps(kept, requests),
        };
        kept = self::fewer(&kept, |left| fails(&without(left)));
        best = without(&kept);
        // Without some requests, some faults are not needed any more.
        if (best.steps.len(), kept.len()) == before {
            return best;
        }
    }
}

/// Leaves out half of a list, then quarters, and so on, as long as the rest fails.
pub(super) fn fewer<T: Clone>(list: &[T], mut fails: impl FnMut(&[T]) -> bool) -> Vec<T> {
    let mut best = list.to_vec();
    let mut size = best.len().div_ceil(2);
    while size > 0 {
        let mut at = 0;
        while at < best.len() {
            let end = (at + size).min(best.len());
            let rest: Vec<T> = best.iter().take(at).chain(best.iter().skip(end)).cloned().collect();
            if fails(&rest) {
                best = rest;
            } else {
                at = end;
            }
        }
        size /= 2;
    }
    best
}

/// The requests that are not kept, from one to another.
fn gaps(kept: &[u32], requests: u32) -> Vec<(u32, u32)> {
    let mut gaps = Vec::new();
    let mut next = 1;
    for request in kept.iter().copied().chain([requests + 1]) {
        if next < request {
            gaps.push((next, request - 1));
        }
        next = request + 1;
    }
    gaps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_left_is_what_is_needed() {
        let plan = Plan::draw(3, 200);
        let (needed, request) = (plan.steps[plan.steps.len() / 2], 77);
        let small = shrink(&plan, 200, |plan| plan.steps.contains(&needed) && !plan.skips(request));
        assert_eq!(small.steps, [needed]);
        assert_eq!(small.skipped, [(1, 76), (78, 200)]);
    }
}
