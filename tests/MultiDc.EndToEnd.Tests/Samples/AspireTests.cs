namespace MultiDc.EndToEnd.Tests.Samples;

/// <summary>A real app host. Aspire's orchestrator and dashboard are large downloads, so this is a long test.</summary>
[Trait("Tier", "long")]
public sealed class AspireTests
{
    private const string Program = """
        using MultiDc.Client;

        var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { DisableDashboard = true });
        var multidc = builder.AddMultiDc(datacenters: int.Parse(args[1]), command: args[0]);
        var orleans = builder.AddOrleans("shop").WithClustering(multidc).WithGrainStorage("Default", multidc)
            .WithStreaming("events", multidc);
        builder.AddExecutable("silo", "sh", ".", "-c", "env >environment").WithReference(orleans).WaitFor(multidc);
        await using var app = builder.Build();
        await app.StartAsync();
        var healthy = await app.ResourceNotifications.WaitForResourceHealthyAsync("multidc");
        await app.ResourceNotifications.WaitForResourceAsync("silo", KnownResourceStates.TerminalStates);
        var environment = File.ReadAllLines("environment");
        Console.WriteLine(environment.Single(line => line.StartsWith("Orleans__Clustering__ProviderType")));
        Console.WriteLine(string.Join(' ', environment.Where(line => line.StartsWith("Orleans__Streaming")).Order()));
        var console = healthy.Snapshot.Urls.Single(url => url.DisplayProperties.DisplayName == "Console").Url;
        Console.WriteLine($"console {(await new HttpClient().GetAsync(console)).StatusCode}");
        var connection = environment.Single(line => line.StartsWith("ConnectionStrings__multidc=")).Split('=', 2)[1];
        await using (var client = await MultiDcConnection.ConnectAsync($"{connection};Timeout=60"))
        {
            await client.Keyspace("default").PutAsync("before", "the stop");
            _ = args[1] == "3" ? await app.ResourceCommands.ExecuteCommandAsync("multidc", KnownResourceCommands.StopCommand) : null;
            Console.WriteLine($"starts {await client.Keyspace("default").AddAsync("starts", 1)}");
        }

        await app.StopAsync();
        """;

    [Fact]
    public async Task An_app_host_runs_one_silo_or_three_datacenters_and_keeps_their_data()
    {
        using var host = new AppHostProject();
        await host.BuildAsync(Program, "Aspire.Hosting.AppHost");
        var command = Repository.PathOf("src/MultiDc.Host/bin/Release/net11.0/multidc");
        foreach (var (datacenters, starts) in new[] { (1, 1), (3, 1), (3, 2) })
        {
            var output = await host.RunAsync(TestProcess.Dotnet, AppHostProject.Assembly, command, $"{datacenters}");
            Assert.Matches($"(?s)ProviderType=MultiDc\n.*console OK\n.*starts {starts}\n", output);

            // AspireSettingsTests in MultiDc.OrleansStreams.Tests starts silos and clients with these settings.
            Assert.Contains("\nOrleans__Streaming__events__ProviderType=MultiDc Orleans__Streaming__events__ServiceKey=multidc\n", output);
        }
    }
}
