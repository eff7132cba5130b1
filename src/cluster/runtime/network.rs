//! The simulated network: latency, loss and reordering.
//!
//! By default messages take no time. A link from one actor to another is FIFO unless `reorder` exempts a message.

use super::random::{MILLION, Random};
use crate::cluster::message::ActorId;
use crate::ordered::OrderedMap;
use crate::time::{Span, Time};

/// Network conditions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Network {
    /// Minimum latency.
    pub latency_min: Span,
    /// Maximum latency.
    pub latency_max: Span,
    /// Loss rate. On a connection (requests and responses) a lost message is retransmitted, so it only arrives late.
    pub loss_millionths: u32,
    /// Rate of messages that may overtake earlier ones on their link. Connections stay in order.
    pub reorder_millionths: u32,
}

/// Why network options are invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InvalidNetwork {
    /// The minimum latency exceeds the maximum, or either is out of range.
    Latency,
    /// Loss is outside `[0, 1)`. A network that loses everything would never respond.
    Loss,
    /// Reordering is outside `[0, 1]`.
    Reorder,
}

/// Lower bound of the retransmission timeout.
const RETRANSMISSION_MIN: Span = Span::from_ms(20);
/// One day.
const LATENCY_MAX: Span = Span::from_ms(86_400_000);

impl Network {
    /// Validates the option `network: { latencyMs: [min, max], loss, reorder }`. Loss and reorder are probabilities.
    pub fn new(latency_ms: [f64; 2], loss: f64, reorder: f64) -> Result<Self, InvalidNetwork> {
        let [min, max] = latency_ms;
        let longest = LATENCY_MAX.micros() as f64 / 1000.0;
        if !(min >= 0.0 && min <= max && max <= longest) {
            return Err(InvalidNetwork::Latency);
        }
        if !(0.0..1.0).contains(&loss) {
            return Err(InvalidNetwork::Loss);
        }
        if !(0.0..=1.0).contains(&reorder) {
            return Err(InvalidNetwork::Reorder);
        }
        let span = |ms: f64| Span::from_micros((ms * 1000.0).round() as u64);
        let millionths = |share: f64| (share * f64::from(MILLION)).round() as u32;
        Ok(Network {
            latency_min: span(min),
            latency_max: span(max),
            // Rounding up to 1 would lose every message.
            loss_millionths: millionths(loss).min(MILLION - 1),
            reorder_millionths: millionths(reorder),
        })
    }

    /// True if every message arrives without delay and in order.
    pub fn is_instant(&self) -> bool {
        self.latency_max == Span::ZERO && self.loss_millionths == 0
    }

    /// The retransmission timeout; `None` on a lossless network.
    pub fn retransmission(&self) -> Option<Span> {
        let round_trip = Span::from_micros(self.latency_max.micros() * 3);
        (self.loss_millionths > 0).then(|| round_trip.max(RETRANSMISSION_MIN))
    }
}

/// The arrival time of the latest message on each link.
#[derive(Clone, Debug, Default)]
pub(super) struct Links {
    arrivals: OrderedMap<(ActorId, ActorId), Time>,
}

impl Links {
    /// The arrival time of a message sent now; `None` if it is lost.
    pub fn arrival(
        &mut self,
        network: &Network,
        random: &mut Random,
        now: Time,
        link: (ActorId, ActorId),
        may_be_lost: bool,
    ) -> Option<Time> {
        let mut arrival =
            now + Span::from_micros(random.between(network.latency_min.micros(), network.latency_max.micros()));
        while random.happens(network.loss_millionths) {
            if may_be_lost {
                return None;
            }
            arrival = arrival + network.retransmission().unwrap_or_default();
        }
        // Connections are FIFO: a catalog that the admin actor publishes before a response also arrives before it.
        if may_be_lost && random.happens(network.reorder_millionths) {
            return Some(arrival);
        }
        let last = self.arrivals.get_or_insert_with(link, Default::default);
        arrival = arrival.max(*last);
        *last = arrival;
        Some(arrival)
    }

    /// Drops links without messages in flight.
    pub fn prune(&mut self, now: Time) {
        self.arrivals.retain(|_, last| *last > now);
    }

    pub fn len(&self) -> usize {
        self.arrivals.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::runtime::random::Purpose;

    const LINK: (ActorId, ActorId) = (ActorId::Router, ActorId::Admin);

    #[test]
    fn values_out_of_range_are_rejected() {
        assert_eq!(Network::new([5.0, 1.0], 0.0, 0.0), Err(InvalidNetwork::Latency));
        assert_eq!(Network::new([-1.0, 1.0], 0.0, 0.0), Err(InvalidNetwork::Latency));
        assert_eq!(
            Network::new([0.0, f64::INFINITY], 0.0, 0.0),
            Err(InvalidNetwork::Latency)
        );
        assert_eq!(Network::new([f64::NAN, 1.0], 0.0, 0.0), Err(InvalidNetwork::Latency));
        assert_eq!(Network::new([0.0, 0.0], 1.0, 0.0), Err(InvalidNetwork::Loss));
        assert_eq!(Network::new([0.0, 0.0], f64::NAN, 0.0), Err(InvalidNetwork::Loss));
        assert_eq!(Network::new([0.0, 0.0], 0.0, 1.5), Err(InvalidNetwork::Reorder));
        assert!(Network::new([0.0, 0.0], 0.999_999_9, 1.0).is_ok_and(|network| network.loss_millionths < MILLION));
    }

    #[test]
    fn a_link_is_fifo_without_reordering() {
        let arrivals = |reorder| {
            let network = Network::new([1.0, 50.0], 0.0, reorder).unwrap();
            let mut random = Random::new(3, Purpose::Network);
            let mut links = Links::default();
            let mut arrive = |_| {
                links
                    .arrival(&network, &mut random, Time::default(), LINK, true)
                    .unwrap()
            };
            (0..50).map(&mut arrive).collect::<Vec<_>>()
        };
        assert!(arrivals(0.0).is_sorted());
        assert!(!arrivals(0.5).is_sorted());
    }

    #[test]
    fn connections_lose_time_and_datagrams_are_lost() {
        let network = Network::new([1.0, 1.0], 0.5, 0.0).unwrap();
        let mut random = Random::new(3, Purpose::Network);
        let mut links = Links::default();
        let mut arrive = |may_be_lost| links.arrival(&network, &mut random, Time::default(), LINK, may_be_lost);
        assert!((0..50).any(|_| arrive(true).is_none()));
        assert!((0..50).all(|_| arrive(false).is_some()));
    }
}
