using System.Text;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Tests.Watching;

public sealed class WaiterIndexTests
{
    [Theory, InlineData(100), InlineData(5000)]
    public void A_change_costs_the_same_however_many_other_prefixes_are_watched(int watchers)
    {
        var index = new WaiterIndex();
        HistoryWaiter[] waiters = [.. Enumerable.Range(0, watchers).Select(static user => WaiterOf($"user/{user:D4}/", isPrefix: true))];
        Array.ForEach(waiters, index.Add);
        List<HistoryWaiter> taken = [];

        index.Take(Put("user/9999/cart"), taken);
        Assert.Equal((0, 2L), (taken.Count, index.Steps));

        index.Take(Put("user/0042/cart"), taken);
        Assert.Equal((waiters[42], 5L), (Assert.Single(taken), index.Steps));
    }

    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    public void It_finds_the_watchers_that_a_comparison_with_each_would_find(int seed)
    {
        var random = new Random(seed);
        var index = new WaiterIndex();
        List<HistoryWaiter> present = [];
        HashSet<HistoryWaiter> waiting = [];
        for (var step = 0; step < 3000; step++)
        {
            var choice = random.Next(5);
            if (choice < 2)
            {
                var isPrefix = random.Next(3) > 0;
                present.Add(WaiterOf(Word(isPrefix ? 0 : 1), isPrefix));
                waiting.Add(present[^1]);
                index.Add(present[^1]);
            }
            else if (choice < 4 && present.Count > 0)
            {
                var leaving = present[random.Next(present.Count)];
                present.Remove(leaving);
                waiting.Remove(leaving);
                index.Remove(leaving);
            }
            else
            {
                var change = Put(Word(1));
                List<HistoryWaiter> taken = [];
                index.Take(change, taken);
                Assert.Equal(waiting.Where(waiter => change.IsFor(waiter.Filter)).ToHashSet(), taken.ToHashSet());
                waiting.ExceptWith(taken);
            }

            Assert.Equal(waiting, index.All().ToHashSet());
        }

        present.ForEach(index.Remove);
        var before = index.Steps;
        index.Take(Put("abab"), []);
        Assert.Equal((0, 1L), (index.Count, index.Steps - before));

        string Word(int shortest) => random.GetString("ab", random.Next(shortest, 5));
    }

    private static HistoryWaiter WaiterOf(string text, bool isPrefix) => new(new(Encoding.UTF8.GetBytes(text), isPrefix), new(1));

    private static Change Put(string key) => new(new(2), Encoding.UTF8.GetBytes(key), new byte[1], new(2), 1, null);
}
