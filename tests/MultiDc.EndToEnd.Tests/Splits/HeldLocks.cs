using MultiDc.Client;
using MultiDc.EndToEnd.Application;
using MultiDc.EndToEnd.Tests.Sizes;

namespace MultiDc.EndToEnd.Tests.Splits;

/// <summary>Locks that the applications never release. For each lock, the application of another datacenter is waiting.</summary>
internal sealed class HeldLocks(SizedSystem system, Func<ApplicationProcess, ApplicationProcess> rivalOf)
{
    private const int LocksPerApplication = 4;

    private readonly Dictionary<ApplicationProcess, List<AcquiredLock>> expected = [];

    public async Task AcquireAsync(IReadOnlyList<ApplicationProcess> applications)
    {
        foreach (var application in applications)
        {
            await RequestAsync(application, NamesOf(application));
            expected[application] = await UntilAcquiredAsync(application, NamesOf(application));
        }

        foreach (var application in applications)
        {
            await RequestAsync(rivalOf(application), NamesOf(application));
        }
    }

    /// <summary>Waits until the locks of a killed application have passed to its rival, with greater fencing tokens.</summary>
    public async Task UntilTakenOverAsync(ApplicationProcess killed)
    {
        var rival = rivalOf(killed);
        var taken = await UntilAcquiredAsync(rival, NamesOf(killed));
        foreach (var before in expected[killed])
        {
            var after = taken.Single(one => one.Name == before.Name);
            Assert.True(after.Token > before.Token, $"violation: {after} follows {before}");
        }

        expected[killed].Clear();
        expected[rival].AddRange(taken);
        system.Tell($"{rival.Datacenter} has taken over the locks of {killed.Datacenter}");
    }

    /// <summary>Waits until a key with the locks' time to live has expired, as would a lock that is no longer renewed.</summary>
    public async Task OutlastTimeToLiveAsync()
    {
        await Until.SeenAsync(
            "the timer is written",
            () => system.Client.PutAsync(SizedSystem.Keyspace, "timer", "", new TimeToLive(AcquiredLock.TimeToLive)),
            static result => result is Applied);
        await Until.SeenAsync(
            "the timer expires", () => system.Client.GetAsync(SizedSystem.Keyspace, "timer"),
            static read => read is ReadServed { Entry: null });
    }

    /// <summary>Each holder must still have its locks with the same tokens, and no rival may ever have acquired one.</summary>
    public async Task RequireUnchangedAsync()
    {
        foreach (var (application, locks) in expected.Where(static pair => pair.Key.IsServing))
        {
            var actual = await application.GetAsync<AcquiredLock[]>("locks");
            Assert.True(
                actual.All(static one => one.LostAt is null) && actual.ToHashSet().SetEquals(locks),
                $"violation: {application.Datacenter} has [{string.Join(", ", actual)}] instead of [{string.Join(", ", locks)}]");
        }

        system.Tell("all locks are as expected");
    }

    private static string[] NamesOf(ApplicationProcess application) =>
        [.. Enumerable.Range(0, LocksPerApplication).Select(number => $"{application.Datacenter}-{number}")];

    private static Task RequestAsync(ApplicationProcess application, string[] names) =>
        Task.WhenAll(names.Select(name => application.PostAsync($"locks/{name}")));

    private static Task<List<AcquiredLock>> UntilAcquiredAsync(ApplicationProcess application, string[] names) => Until.SeenAsync(
        $"{application.Datacenter} acquires {string.Join(", ", names)}",
        async () => (await application.GetAsync<List<AcquiredLock>>("locks")).FindAll(one => names.Contains(one.Name)),
        acquired => acquired.Count == names.Length);
}
