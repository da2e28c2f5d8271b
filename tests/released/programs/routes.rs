//! Lists the hops of an upgrade and plans the next one, without any I/O.

use std::error::Error;

use fmp::{
    core::{
        bundle::Lock,
        manifest::Unread,
        observed::Observation,
        profile::Profiles,
        spec,
        upgrade::{Part, Route},
    },
    planner::{
        Standing,
        upgrade::{Goal, HopPlan},
    },
};

const LOCK: &str = include_str!("../stored/route/bundle.lock");

#[test]
fn the_first_hop_comes_next() -> Result<(), Box<dyn Error>> {
    let spec = spec::parse("cluster.toml", include_str!("../stored/route/cluster.toml"), &Profiles::shipped())?;
    let lock = Lock::parse(LOCK)?;
    assert_eq!(lock.render(), LOCK);
    let route = Route::new(&spec, &lock)?;
    let hops = route.hops()[1..].iter().filter(|hop| matches!(hop.part, Part::ControlPlane));
    assert_eq!(hops.map(|hop| hop.control_plane.to_string()).collect::<Vec<_>>(), ["1.36.8", "1.37.3"]);

    let seen: Observation = serde_json::from_str(include_str!("../stored/route/observed.json"))?;
    let HopPlan { hop, begins_hop, plan, .. } =
        Goal::new(&spec, &route, &Unread::default()).plan(&seen.observed, &seen.details)?;
    assert_eq!((hop, begins_hop, plan.standing()), (1, true, Standing::Steps));
    Ok(())
}
