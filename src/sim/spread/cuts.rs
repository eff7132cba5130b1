//! Restores random cuts of a finished run, and checks them against what its clients have seen.

use super::World;
use super::archive::{Archive, Cut, Group, Restored, ship};
use super::model::{ACCOUNT_COUNT, ACCOUNTS, ITEMS, Model, id_of};
use crate::sim::database::dice::Dice;
use crate::sim::database::item::Item;
use crate::sim::database::report::{Checked, ensure};
use crate::time::Time;
use std::collections::BTreeSet;

type Balances = [i64; ACCOUNT_COUNT];

pub fn check(world: &World<'_>) -> Checked {
    let (host, model) = (&mut *world.host.borrow_mut(), world.model.borrow());
    // The run does not use these numbers, so it is the same with any number of cuts.
    let (dice, coverage) = (
        &mut Dice::new(world.scenario.seed, u32::MAX),
        &mut host.network.coverage,
    );
    let shipped = host
        .recordings
        .iter()
        .map(|(shard, own)| Ok((*shard, ship(&own.borrow(), dice)?)));
    let archive = Archive(shipped.collect::<Checked<_>>()?);
    // A database that was destroyed early has no stream to give the order of the writes. Only its last groups are of interest.
    let is_destroyed = model.versions.is_empty();
    for _ in 0..world.scenario.cuts {
        let bounds = draw_bounds(&archive, if is_destroyed { 4 } else { usize::MAX }, dice);
        let cut = archive.choose(bounds.clone());
        coverage.hit_if(
            cut.iter().any(|(shard, group)| *group < bounds[shard]),
            "cut moved back",
        );
        let restored = archive.restore(&cut, dice, coverage)?;
        let balances = balances_of(&restored);
        ensure!(
            balances.iter().sum::<i64>() == 0,
            "a restore has part of a transfer",
            "{balances:?} at {cut:?}"
        );
        ensure!(
            !dice.one_in(4) || restored == archive.restore(&cut, dice, coverage)?,
            "two restores of a cut differ",
            "{cut:?}"
        );
        if !is_destroyed {
            // The children of abandoned splits are erased, and must hold nothing back.
            let lasting = bounds.iter().filter(|(shard, _)| host.objects.contains_key(shard));
            let complete = excluded_since(&archive, lasting);
            ensure!(
                excluded_since(&archive, cut.iter()) >= complete,
                "a cut loses more than the upload lag",
                "{cut:?} of {bounds:?}"
            );
            check_items(&model, &restored, complete, &cut)?;
        }
        coverage.hit("cut restored");
    }
    Ok(())
}

/// The true time of the first commit after these positions.
fn excluded_since<'c>(archive: &Archive, positions: impl Iterator<Item = (&'c u32, &'c usize)>) -> Time {
    let next = positions.filter_map(|(shard, group)| archive.0[shard].get(group + 1));
    next.map(|group| group.stored)
        .min()
        .unwrap_or(Time::from_micros(u64::MAX))
}

/// The uploaded groups of each shard, up to a time by its own clock. The time is that of one of a shard's `recent` groups.
fn draw_bounds(archive: &Archive, recent: usize, dice: &mut Dice) -> Cut {
    let chosen = dice.choose(archive.0.values().flat_map(|groups| groups.iter().rev().take(recent)));
    let (now, clock) = chosen.map_or((0, 0), |group| (group.stored.micros(), group.change.time));
    let at = if dice.one_in(4) { clock } else { u64::MAX };
    let (lag_us, lagging) = (dice.pick([0, 20_000, 200_000, 10_000_000]), dice.pick([1, 2, 6]));
    let mut bound = |groups: &[Group]| {
        let uploaded = if dice.one_in(lagging) {
            now + dice.below(lag_us)
        } else {
            u64::MAX
        };
        let is_included = |group: &&Group| group.stored.micros() <= uploaded && group.change.time <= at;
        groups[1..].iter().take_while(is_included).count()
    };
    archive
        .0
        .iter()
        .map(|(shard, groups)| (*shard, bound(groups)))
        .collect()
}

fn balances_of(restored: &Restored) -> Balances {
    std::array::from_fn(|account| {
        let mut items = restored.get(ACCOUNTS).into_iter().flatten();
        let item = items.find(|item| item["pk"]["S"] == format!("account{account}"));
        item.and_then(|item| item["balance"]["N"].as_str()?.parse().ok())
            .unwrap_or(0)
    })
}

/// Each item is a committed version, no older than any that a client has seen before `complete`. The balances have exactly the transfers
/// whose items were written up to those versions.
fn check_items(model: &Model, restored: &Restored, complete: Time, cut: &Cut) -> Checked {
    let items = Item::parse_all(restored.get(ITEMS).map_or(&[], Vec::as_slice))?;
    let mut possible = BTreeSet::from([Balances::default()]);
    for (key, versions) in &model.versions {
        let seen = model
            .sightings
            .iter()
            .filter(|seen| seen.key == *key && seen.time < complete);
        let oldest = seen.filter_map(|seen| {
            Some(versions.iter().position(|id| *id == Some(seen.id))? + usize::from(seen.is_replaced))
        });
        let (oldest, found) = (oldest.max().unwrap_or(0), id_of(items.get(key).copied()));
        let (mut sum, mut extended) = (Balances::default(), BTreeSet::new());
        for (at, id) in versions.iter().enumerate() {
            let transfers = model.transfers.iter().filter(|transfer| Some(transfer.item) == *id);
            transfers
                .flat_map(|transfer| transfer.amounts)
                .for_each(|(account, amount)| sum[account] += amount);
            // A missing item may be any of several deletions.
            if at >= oldest && *id == found {
                extended.extend(
                    possible
                        .iter()
                        .map(|other| std::array::from_fn(|account| other[account] + sum[account])),
                );
            }
        }
        ensure!(
            !extended.is_empty(),
            "a restore loses, resurrects or invents an item",
            "{key} is {found:?}, not one of {:?}, at {cut:?}",
            versions.get(oldest..)
        );
        possible = extended;
    }
    ensure!(
        possible.contains(&balances_of(restored)),
        "a restore has a transaction in only one table",
        "{cut:?}"
    );
    for (name, items) in restored
        .iter()
        .filter(|(name, _)| ![ITEMS, ACCOUNTS].contains(&name.as_str()))
    {
        let is_uniform = items.iter().all(|item| item["id"] == items[0]["id"]);
        ensure!(
            is_uniform,
            "a restore has the rows of a deleted table",
            "{name} at {cut:?}"
        );
    }
    Ok(())
}
