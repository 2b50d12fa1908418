using MultiDc.Client.Snapshots;

namespace MultiDc.Client.Tests;

/// <summary>Random runs of the two-phase commit, whose shards are read at different moments.</summary>
public sealed class WholeCutTests
{
    private const int Shards = 4;
    private const int Accounts = 12;

    [Fact]
    public void Every_cut_has_the_right_sum_and_its_token_survives_as_text()
    {
        var (withSingles, raised) = (0, 0);
        for (var seed = 0; seed < 1000; seed++)
        {
            var random = new Random(seed);
            var (parts, ends) = Run(random);
            var least = WatchToken.OfAllShards("bank", ends.Select(end => new Revision((ulong)random.Next((int)end + 1))));

            var cut = WholeCut.Find(least, parts.Select(static one => one.Seen));

            var sum = parts.Where(one => cut.Contains(one.Seen.Shard, one.Seen.Revision)).GroupBy(static one => one.Account)
                .Sum(static one => one.Last().Balance);
            Assert.True(sum == 0, $"seed {seed} has the sum {sum}");
            Assert.All(least.Shards, shard => Assert.True(cut.Contains(shard, least.RevisionOf(shard)!.Value)));
            Assert.Equal(cut, WatchToken.Parse(cut.ToString()));
            withSingles += cut.ToString().StartsWith("w2:", StringComparison.Ordinal) ? 1 : 0;
            raised += least.Shards.Any(shard => cut.RevisionOf(shard) != least.RevisionOf(shard)) ? 1 : 0;
        }

        Assert.All([withSingles, raised], static count => Assert.InRange(count, 100, int.MaxValue));
    }

    [Fact]
    [Trait("Check", "true")]
    public void A_token_names_later_revisions_until_its_watch_has_passed_them()
    {
        var token = WatchToken.OfAllShards("bank", [new(12), new(9)]).Including([(0, new(17)), (0, new(14)), (1, new(9))]);

        Assert.Equal("w2:bank:2:0=12+14+17,1=9:e32b0795", token.ToString());
        Assert.Equal([12, 14, 17], Enumerable.Range(12, 7).Where(one => token.Contains(0, new((ulong)one))));
        Assert.NotEqual(token, WatchToken.OfAllShards("bank", [new(12), new(9)]));
        Assert.Equal(WatchToken.OfAllShards("bank", [new(17), new(9)]).ToString(), token.With(0, new(17)).ToString());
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
                var revision = ++ends[account % Shards];
                var others = account == accounts[0] ? prepared.Count : 0;
                var part = new TransactionPart(accounts[0] % Shards, 1, number, others, prepared.GetValueOrDefault(account, revision));
                balances[account] += others > 0 ? -others * amount : amount;
                parts.Add((new(account % Shards, new(revision), part), account, balances[account]));
                held.Remove(account);
                yield return true;
            }
        }
    }
}
