using Microsoft.Extensions.Hosting;
using MultiDc.Client.OrleansInternals;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansProviders.Tests.Moving;
using MultiDc.OrleansProviders.Tests.SharedState;
using MultiDc.Server.Hosting;
using Orleans.EventSourcing.LogStorage;
using Orleans.EventSourcing.StateStorage;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace MultiDc.OrleansProviders.Tests.OrleansInternals;

[Trait("Tier", "quick")]
[Trait("Orleans", "internals")]
[Trait("Check", "true")]
public sealed class OrleansCheckTests
{
    [Fact]
    public void Every_declared_type_and_member_exists_and_is_checked()
    {
        var declared = typeof(OrleansPackages).Assembly.GetTypes().SelectMany(static type => type.GetFields())
            .Where(static one => one.IsStatic && one.FieldType == typeof(NamedPackage)).Select(static one => one.GetValue(null));
        Assert.Empty(declared.Except(OrleansPackages.All));
        Assert.All(OrleansPackages.All, static package => Assert.NotNull(package.Assembly));
        Assert.Empty(OrleansPackages.All.SelectMany(static package => package.FindMissing()));
    }

    // The server's own tests do not have Orleans.Transactions.
    [Fact]
    public void The_server_accepts_all_optional_packages() => Assert.Null(Record.Exception(
        static () => Host.CreateEmptyApplicationBuilder(new()).UseOrleans(static silo => silo.UseLocalhostClustering().UseMultiDc())));

    [Fact]
    public void Only_the_reminders_range_is_optional() =>
        Assert.Equal([OrleansReminders.Package], OrleansPackages.All.Where(static package => package.Warning is not null));

    [Fact]
    public void The_supported_versions_are_those_of_the_packages() =>
        Assert.Contains($"<OrleansVersions>{OrleansCheck.SupportedVersions}<", Repository.Read("Directory.Packages.props"));

    [Fact]
    public void Silos_and_clients_name_everything_that_is_missing_from_the_packages_that_they_have()
    {
        var absent = new NamedPackage("Orleans.Absent");
        absent.Declare("Orleans.Absent.Type");
        var present = new NamedPackage("Orleans.Runtime");
        present.Declare("Orleans.Runtime.Removed");
        var activation = present.Declare("Orleans.Runtime.ActivationData");
        activation.Value<object>("Renamed");
        activation.Value<int>("DehydrationContext");
        activation.Method("CancelPendingOperations", typeof(int));

        AssertRefused(static host => host.UseOrleans(static silo => silo.UseMultiDcGlobalGrains()));
        AssertRefused(static host => host.UseOrleans(static silo => silo.AddMultiDcGrainStorageAsDefault()));
        AssertRefused(static host => host.UseOrleans(static silo => silo.WaitForMultiDc()));
        AssertRefused(static host => host.UseOrleansClient(static client => client.UseMultiDcGlobalGrains()));

        void AssertRefused(Action<HostApplicationBuilder> configure)
        {
            var host = Host.CreateEmptyApplicationBuilder(new());
            host.Services.AddSingleton(new OrleansCheck(absent, present));
            var message = Assert.Throws<OrleansConfigurationException>(() => configure(host)).Message;
            Assert.Matches(@"Removed in Orleans.Runtime \d.*ActivationData.Renamed.*DehydrationContext.*CancelPendingOperations", message);
            Assert.Contains(OrleansCheck.SupportedVersions, message);
            Assert.DoesNotContain("Absent", message);
        }
    }

    [Fact]
    public void Journals_are_recognized_and_their_write_bits_are_read()
    {
        var log = new LogStateWithMetaData<string>();
        var view = new GrainStateWithMetaData<Deposit>();
        log.FlipBit("eu");
        view.FlipBit("eu");
        Assert.All<object>([log, view], static journal =>
        {
            Assert.True(OrleansTypes.IsJournal(journal.GetType()));
            Assert.True(OrleansJournals.WriteBitOf(journal, "eu"));
            Assert.False(OrleansJournals.WriteBitOf(journal, "us"));
        });
        Assert.True(OrleansTypes.IsJournaled(typeof(LogDiaryGrain)));
        Assert.True(OrleansTypes.IsOfDurableState(Type.GetType("Orleans.Journaling.IDurableValue`1, Orleans.Journaling")));
    }

    [Fact]
    public void Transactional_states_are_recognized_and_read()
    {
        var id = Guid.NewGuid();
        var state = new TransactionalStateRecord<Deposit>();
        Assert.True(OrleansTypes.IsOfTransactions(typeof(ITransactionalState<Deposit>)));
        Assert.True(OrleansTypes.IsTransactionalState(state.GetType()));
        Assert.True(OrleansTransactions.IsNeverChanged(state));
        state.PendingStates.Add(new() { TransactionId = $"{id}" });
        Assert.False(OrleansTransactions.IsNeverChanged(state));
        Assert.Equal([id], OrleansTransactions.PreparesOf(state).Select(OrleansTransactions.IdOf));
    }

    [Fact]
    public void Only_the_mark_for_its_own_grain_lets_a_call_be_retried()
    {
        var exception = new SiloUnavailableException("Silo 'S1' is shutting down.");
        Assert.False(OrleansTypes.IsUnplaced(exception, Given.Ada));
        Assert.True(PlacementFailures.CouldCauseRetry(exception, Given.Ada));
        PlacementFailures.Mark(exception, Given.Ada);
        Assert.False(OrleansTypes.IsUnplaced(exception, GrainId.Create("cart", "other")));

        // Another call gets the same exception while the first rejection is being serialized.
        var serializing = exception.Data.GetEnumerator();
        PlacementFailures.Mark(exception, Given.Ada);
        Assert.True(serializing.MoveNext());
        Assert.True(OrleansTypes.IsUnplaced(exception, Given.Ada));
    }
}
