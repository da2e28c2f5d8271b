//! Handles the commands of a controller's executor: judging, applying and watching steps.

use fmp_exec::{Command, Event, Failure, FailureSummary, Judgement, Retry, StepAt, judge};
use fmp_plan::Step;

use super::{FutureEvent, Simulation, Who, latency};

impl Simulation {
    /// Begins a command that a controller's executor has issued.
    pub(super) fn begin_command(&mut self, who: Who, command: Command) {
        match command {
            Command::Judge(at) => {
                if let Some(controller) = self.controllers.get_mut(&who) {
                    controller.steps.judge(at);
                }
            }
            Command::Apply(at) => self.send_command(who, at),
            Command::Watch(at) => self.start_watch(who, at),
            Command::Wake(at) => {
                if let Some(controller) = self.controllers.get_mut(&who) {
                    controller.wake = Some(at.0);
                }
                self.queue.schedule(at.0, FutureEvent::WakeController(who));
            }
            Command::Tell(progress) => {
                self.note(|| format!("fmp {}: {}", who.0, super::round::progress_text(&progress)));
                if let Some(news) = &mut self.news {
                    news.push(progress);
                }
            }
            Command::Finish(outcome) => self.end_controller(who, &outcome),
        }
    }

    /// Schedules one observation for all steps that wait to be judged, if no other observation is running.
    pub(super) fn schedule_observation(&mut self, who: Who) {
        let Some(controller) = self.controllers.get_mut(&who) else { return };
        let asked = controller.steps.to_observe_for();
        if !asked.is_empty() {
            self.queue.schedule(self.now + latency::HALF_OBSERVATION_MS, FutureEvent::ObserveForSteps(who, asked));
        }
    }

    pub(super) fn observe_for_steps(&mut self, who: Who, asked: Vec<StepAt>) {
        let Some(controller) = self.controllers.get(&who) else { return };
        let steps: Vec<&Step> = asked.iter().map(|at| controller.step(*at)).collect();
        let observed = Box::new(self.world.observe(self.case.safety_questions(&steps)));
        let seen = (self.now, self.standing());
        if let Some(controller) = self.controllers.get_mut(&who) {
            (controller.seen_ms, controller.seen) = seen;
            self.queue.schedule(self.now + latency::HALF_OBSERVATION_MS, FutureEvent::JudgeSteps(who, asked, observed));
        }
    }

    /// Judges the steps one after the other. Each judgement counts the steps before it as running.
    pub(super) fn judge_steps(&mut self, who: Who, asked: Vec<StepAt>, observed: Box<fmp_core::observed::Observed>) {
        if self.controllers.get(&who).is_some_and(|controller| controller.paused_until > self.now) {
            let until = self.controllers[&who].paused_until;
            self.queue.schedule(until, FutureEvent::JudgeSteps(who, asked, observed));
            return;
        }
        for at in asked {
            let Some(controller) = self.controllers.get_mut(&who) else { return };
            controller.steps.observed();
            let in_flight = controller.steps.in_flight(&controller.plan);
            let judgement = if self.judges_steps {
                judge::judge(&self.case.spec, &observed, controller.step(at), &in_flight)
            } else {
                Judgement::Ready
            };
            if let Judgement::Unsafe(why) = &judgement {
                let line = format!("fmp {}: {} is unsafe until {why}", who.0, controller.step(at).id);
                self.note(|| line);
            }
            self.deliver_event(who, Event::Judged(at, judgement));
        }
    }

    fn start_watch(&mut self, who: Who, at: StepAt) {
        let Some(controller) = self.controllers.get_mut(&who) else { return };
        controller.steps.begin(at);
        let patience = controller.step(at).watch.as_ref().map_or(0, latency::watch_timeout_ms);
        let end_ms = self.now + patience;
        self.queue.schedule(
            self.now + latency::MESSAGE_MS,
            FutureEvent::PollWatch { who, at, end_ms, pause: latency::FIRST_POLL_PAUSE_MS },
        );
    }

    pub(super) fn poll_watch(&mut self, who: Who, at: StepAt, end_ms: u64, pause: u64) {
        let Some(controller) = self.controllers.get(&who) else { return };
        let Some(check) = &controller.step(at).watch else { return self.deliver_event(who, Event::Watched(at)) };
        let node_check = controller.canary.after(at);
        match self.world.watch(check).and_then(|_| node_check.map_or(Ok(()), |check| self.world.check_node(check))) {
            Ok(()) => {
                self.queue.schedule(self.now + latency::MESSAGE_MS, FutureEvent::DeliverEvent(who, Event::Watched(at)));
            }
            Err(failure) if failure.retry == Retry::Never || self.now >= end_ms => {
                self.report_failure(who, at, &failure, 0);
            }
            Err(_) => {
                // The watch looks again right after the next change in the world, because watches on real hosts notice a change
                // at once.
                let soon = self.world.due_ms().map_or(u64::MAX, |due| due + 1).max(self.now + 1);
                let next = (self.now + pause).min(soon).min(end_ms);
                let pause = if next == soon { pause } else { (pause * 2).min(latency::LONGEST_POLL_PAUSE_MS) };
                self.queue.schedule(next, FutureEvent::PollWatch { who, at, end_ms, pause });
            }
        }
    }

    /// Reports a failed step to its controller after `after_ms` milliseconds.
    pub(super) fn report_failure(&mut self, who: Who, at: StepAt, failure: &Failure, after_ms: u64) {
        let event = Event::Failed(at, FailureSummary::from(failure));
        self.queue.schedule(self.now + latency::MESSAGE_MS + after_ms, FutureEvent::DeliverEvent(who, event));
    }
}
