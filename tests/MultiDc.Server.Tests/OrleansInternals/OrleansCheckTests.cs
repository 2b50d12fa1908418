using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client.OrleansInternals;
using MultiDc.Server.Hosting;
using MultiDc.Server.OrleansInternals;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.OrleansInternals;

[Trait("Tier", "quick")]
[Trait("Orleans", "internals")]
[Trait("Check", "true")]
public sealed class OrleansCheckTests
{
    private readonly HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());

    [Fact]
    public void Every_declared_type_and_member_exists_and_is_checked()
    {
        var declared = typeof(OrleansPackages).Assembly.GetTypes().SelectMany(static type => type.GetFields())
            .Where(static one => one.IsStatic && one.FieldType == typeof(NamedPackage)).Select(static one => one.GetValue(null));
        Assert.Empty(declared.Except(OrleansPackages.All));
        Assert.Empty(OrleansPackages.All.SelectMany(static package => package.FindMissing()));

        // The providers' tests have this package, and check it.
        Assert.All(OrleansPackages.All.Except([ProviderTypes.Transactions]), static package => Assert.NotNull(package.Assembly));
    }

    [Fact]
    public void Only_the_declarations_that_protect_data_are_required() => Assert.Equal(
        [ProviderTypes.Runtime, ProviderTypes.Reminders, ProviderTypes.Streaming, ProviderTypes.Transactions],
        OrleansPackages.All.Where(static package => package.Warning is null));

    [Fact]
    public void A_missing_required_type_stops_the_silo()
    {
        DeclareMissingType(warning: null);

        Assert.Contains("Orleans.Runtime.Removed", Assert.Throws<OrleansConfigurationException>(AddSilo).Message);
    }

    [Fact]
    public async Task A_missing_optional_type_is_logged_once_and_the_silo_starts()
    {
        var log = new TestLog();
        log.AddTo(builder.Logging, "silo");
        DeclareMissingType("Calls are slower.");
        OrleansPackages.Check.Run(builder.Services);
        OrleansPackages.Check.Run(builder.Services);
        builder.UseOrleans(static silo => silo.UseLocalhostClustering(Testing.TestPorts.Next(), gatewayPort: 0));
        using var host = builder.Build();

        await host.StartAsync();
        await host.StopAsync();

        Assert.Matches(
            @"Warning: Orleans.Runtime.Removed in Orleans.Runtime \d.* Calls are slower\. Use Orleans \[",
            Assert.Single(log.Lines, static line => line.Contains("Removed", StringComparison.Ordinal)));
    }

    [Fact]
    public void Both_listeners_are_limited_if_open_files_are()
    {
        AddSilo();
        using var host = builder.Build();

        var listeners = host.Services.GetKeyedServices<IConnectionListenerFactory>(KeyedService.AnyKey);

        var hasLimit = ProcessLimits.OpenFiles is not null;
        Assert.Equal([hasLimit, hasLimit], listeners.Select(static one => one.GetType().DeclaringType == typeof(LimitedPorts)));
    }

    private void AddSilo() => builder.UseOrleans(static silo => silo.UseLocalhostClustering().UseMultiDc());

    private void DeclareMissingType(string? warning)
    {
        var package = new NamedPackage("Orleans.Runtime") { Warning = warning };
        package.Declare("Orleans.Runtime.Removed");
        builder.Services.AddSingleton(new OrleansCheck(package));
    }
}
