import { Globe } from 'lucide-preact';
import type { ApplicationPage, DataKeyspace, GrainCluster } from '../../api/data';
import { capital, count } from '../../format';
import { AnswerBadge, Answered, Empty } from '../../parts/Answered';
import { Card } from '../../parts/Card';
import type { LocalCopy } from '../../parts/LocalCopy';
import { usePages } from '../../parts/Pager';
import { type Column, Table } from '../../parts/Table';
import { useAnswer } from '../../state/useAnswer';

const tones = { open: 'good', draining: 'warn', drained: 'plain', unreachable: 'bad' } as const;

const columns: Column<GrainCluster>[] = [
  { name: 'Cluster', cell: ({ name }) => <span class="mono">{name}</span> },
  { name: 'State', cell: ({ state }) => <AnswerBadge tone={tones[state]}>{capital(state)}</AnswerBadge> },
  { name: 'Silos', width: 14, kind: 'number', cell: ({ silos }) => count(silos) },
  { name: 'Active grains', width: 22, kind: 'number', cell: ({ grains }) => count(grains) },
];

export function Grains({ keyspace, prefix, copy }: { keyspace: DataKeyspace; prefix: string; copy: LocalCopy }) {
  const [after, pager] = usePages();
  const body = { keyspace: keyspace.name, prefix, after, local: copy.local };
  const answer = useAnswer<ApplicationPage>('api/data/grains', { body, everyMs: 5_000 });
  return (
    <Answered answer={answer}>
      {({ applications, next, canShow }) => (
        <div class="stack">
          {applications.map(({ name, mode, clusters }) => (
            <Card key={name} title={name} note={`Global grains are ${mode}`}>
              <Table name={`Clusters of ${name}`} columns={columns} rows={clusters} nameOf={cluster => cluster.name} />
            </Card>
          ))}
          {applications.length === 0 && (
            <Card title="Global grains">
              {canShow
                ? <Empty title="No application" Icon={Globe}>Silos with <code>UseMultiDcGlobalGrains()</code> appear here.</Empty>
                : <Empty title="Not available in an application's own console" Icon={Globe}>Use <code>multidc grains list</code>.</Empty>}
            </Card>
          )}
          {pager(next)}
        </div>
      )}
    </Answered>
  );
}
