/** Maps a seed and a profile to a plan, and a plan to its simulation. */
import { Prng } from '#src/base/prng.js';
import {
  BROKER_PROFILES,
  type BrokerPlan,
  type BrokerProfile,
  makeBrokerPlan,
} from './broker/broker-plan.js';
import { simulateBrokers } from './broker/broker-simulation.js';
import { type ControlPlan, makeControlPlan } from './control/control-plan.js';
import { simulateControl } from './control/control-simulation.js';
import { makePlan, type Plan } from './plan.js';
import { PROFILES } from './profile.js';
import type { SimResult } from './sim-result.js';
import { type SimOptions, simulate } from './simulation.js';

export const ALL_PROFILES = [...PROFILES, 'control', 'groups', ...BROKER_PROFILES] as const;
export type AnyProfile = (typeof ALL_PROFILES)[number];

export type AnyPlan = Plan | ControlPlan | BrokerPlan;

/** Part of the seeds, when no profile is asked for, that are of the control plane. */
const CONTROL_PART = 0.05;

export function planOf(seed: number, wanted?: AnyProfile): AnyPlan {
  if (wanted === 'control') return makeControlPlan(seed);
  if (isBrokerProfile(wanted)) return makeBrokerPlan(seed, wanted);
  if (wanted === 'groups') return makePlan(seed, 'harsh', { hasMixedGroup: true });
  const isControl = wanted === undefined && new Prng(seed ^ 0x1060).chance(CONTROL_PART);
  return isControl ? makeControlPlan(seed) : makePlan(seed, wanted);
}

function isBrokerProfile(profile: AnyProfile | undefined): profile is BrokerProfile {
  return BROKER_PROFILES.some((name) => name === profile);
}

export async function run(plan: AnyPlan, options: SimOptions = {}): Promise<SimResult> {
  if ('topicConfigs' in plan) return await simulateBrokers(plan, options);
  return plan.profile === 'control' ? simulateControl(plan, options) : simulate(plan, options);
}
