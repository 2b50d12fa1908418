using MultiDc.Backup.Chains;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>Random runs of the two-phase commit, watched with any delays.</summary>
public sealed class ExactCutTests
{
    private const int Shards = 4;
    private const int Accounts = 12;

    [Fact]
    public void Every_cut_has_the_right_sum_whatever_the_watch_has_told_so_far()
    {
        var (withFinishes, raised, waited) = (0, 0, 0);
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var (parts, ends) = Run(random);
            var (open, told) = (parts.ConvertAll(static one => one.Seen), new ulong[Shards]);
            while (!told.SequenceEqual(ends))
            {
                Tell();
                var least = WatchToken.OfAllShards("bank", told.Select(static number => new Revision(number)));
                ExactCut? cut;
                for (; (cut = ExactCut.Find(least, open.Where(one => one.At.Revision <= told[one.At.Shard]))) is null; waited++)
                {
                    Assert.False(told.SequenceEqual(ends), $"seed {seed} has no cut");
                    Tell();
                }

                var sum = parts.Where(one => cut.Contains(one.Seen.At)).GroupBy(static one => one.Account)
                    .Sum(static one => one.Last().Balance);
                Assert.True(sum == 0 && ExactCut.Reaches(cut.Revisions, least), $"seed {seed} has the sum {sum}");
                open.RemoveAll(one => cut.Contains(one.At));
                (withFinishes, raised) = (withFinishes + cut.Finishes.Count, raised + (cut.Revisions.Equals(least) ? 0 : 1));
            }

            void Tell() => told = [.. told.Zip(ends, (now, end) => Math.Min(end, now + (ulong)random.Next(8)))];
        }

        Assert.All([withFinishes, raised, waited], static count => Assert.InRange(count, 100, int.MaxValue));
    }

    private static (List<(SeenPart Seen, int Account, int Balance)> Parts, ulong[] Ends) Run(Random random)
    {
        var (parts, ends, balances, held) = (new List<(SeenPart, int, int)>(), new ulong[Shards], new int[Accounts], new HashSet<int>());
        var running = new List<IEnumerator<bool>>();
        for (var number = 0UL; number < 300 || running.Count > 0; number++)
        {
            if (number < 300 && random.Next(3) == 0)
            {
                running.Add(Transfer(number).GetEnumerator());
            }

            running.RemoveAll(one => random.Next(2) == 0 && !one.MoveNext());
        }

        return (parts, ends);

        // An attempt that meets a held key gives up.
        IEnumerable<bool> Transfer(ulong number)
        {
            var accounts = Enumerable.Range(0, Accounts).OrderBy(_ => random.Next()).DistinctBy(static one => one % Shards)
                .Take(random.Next(2, 4)).ToArray();
            var (prepared, amount) = (new Dictionary<int, ulong>(), random.Next(1, 1_000_000));
            foreach (var account in accounts[1..].TakeWhile(held.Add))
            {
                prepared[account] = ++ends[account % Shards];
                yield return true;
            }

            if (prepared.Count < accounts.Length - 1 || held.Contains(accounts[0]))
            {
                held.ExceptWith(prepared.Keys);
                yield break;
            }

            foreach (var account in accounts)
            {
                var (at, others) =
                    (new ShardRevision(account % Shards, ++ends[account % Shards]), account == accounts[0] ? prepared.Count : 0);
                var part = new TransactionPart(accounts[0] % Shards, 1, number, others, prepared.GetValueOrDefault(account, at.Revision));
                parts.Add((new(at, part), account, balances[account] += others > 0 ? -others * amount : amount));
                held.Remove(account);
                yield return true;
            }
        }
    }
}
