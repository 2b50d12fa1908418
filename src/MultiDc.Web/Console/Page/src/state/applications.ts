import type { Application, FoundApplications, StatusPage } from '../api/applications';
import { overview } from './live';
import { seesSystem } from './me';
import { addressOf } from './route';
import { type Answer, useAnswer } from './useAnswer';

// The search reads from every shard.
const mostPolledShards = 256;
const shardsOfQuickPoll = 32;

export const idOf = ({ name, keyspace }: Pick<Application, 'name' | 'keyspace'>) => `${name}/${keyspace}`;

export const addressOfApplication = ({ name, keyspace }: Pick<Application, 'name' | 'keyspace'>) =>
  addressOf('applications', name, keyspace);

export const isSearchCheap = () => (overview.value?.shards ?? Infinity) <= mostPolledShards;

/** In a large system, or for a visitor who cannot see its size, the search is repeated only when `turn` changes. */
export function useApplications(isWanted: boolean, turn = 0): Answer<FoundApplications> {
  const isFinal = () => (overview.value ? !isSearchCheap() : !seesSystem.value);
  return useAnswer(isWanted ? 'api/applications' : null, { body: {}, everyMs: 10_000, isFinal, turn });
}

/** Each poll reads from all shards of these applications, so large ones are polled less often. */
export function pollPeriod(shortestMs: number, applications: Application[]) {
  const shards = applications.reduce((sum, one) => sum + one.shards, 0);
  return shortestMs * Math.max(1, Math.ceil(shards / shardsOfQuickPoll));
}

export function useStatus(applications: Application[], local = false): Answer<StatusPage> {
  const options = { body: { applications, local }, everyMs: pollPeriod(2_000, applications) };
  return useAnswer(applications.length > 0 ? 'api/applications/status' : null, options);
}
