using MultiDc.Host.Doctor;
using MultiDc.Host.Web;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Queries.Operations;

namespace MultiDc.Host.Tests.Doctor;

public sealed class ConsoleDoctorTests
{
    [Fact]
    public void A_visitor_who_may_not_read_keys_learns_none_and_is_told_which_checks_are_missing()
    {
        var turnedOff = new ApplicationView(
            GlobalSettings.Default with { Off = ["*"] }, 1, [new("1", "eu", "a", "b", "c")], new Dictionary<string, SiloReport>());
        var facts = SampleFacts.Healthy.Without(SampleFacts.West) with
        {
            Applications = [new("secret", SampleFacts.Healthy.Ring!.Keyspaces[0]) { View = turnedOff }],
            Indexes = [Unused("secret")],
            Unchecked = [new(Check.Indexes, "application secret in keyspace orders: no answer"), new(Check.Redis, "no configuration")],
        };

        var (whole, withoutKeys) = ConsoleDoctor.Show(facts);

        Assert.Equal(["survival", "applications", "indexes"], whole.Findings.Select(static one => one.Check));
        Assert.Equal(["indexes", "redis"], whole.Unchecked.Select(static one => one.Check));
        Assert.Equal(["survival"], withoutKeys.Findings.Select(static one => one.Check));
        Assert.Equal(["applications, indexes", "redis"], withoutKeys.Unchecked.Select(static one => one.Check));
    }

    [Fact]
    public void Findings_that_do_not_fit_are_counted()
    {
        var facts = SampleFacts.Healthy with { Indexes = [.. Enumerable.Range(0, 130).Select(static i => Unused($"shop{i}"))] };

        var answer = ConsoleDoctor.Show(facts).Whole;

        Assert.Equal((100, 30), (answer.Findings.Count, answer.Omitted));
    }

    private static IndexFacts Unused(string application)
    {
        var status = new IndexStatus("by.1", 6);
        return new(application, "orders", new IndexObservation(status).Then(status, IndexObservation.LongestHandover));
    }
}
