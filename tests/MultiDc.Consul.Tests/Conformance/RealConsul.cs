using System.Diagnostics;
using MultiDc.Testing;

namespace MultiDc.Consul.Tests.Conformance;

/// <summary>The real Consul 1.7.3 as a development agent on the loopback address. Its node is named dc1, like MultiDc's.</summary>
public sealed class RealConsul : IAsyncLifetime
{
    private static readonly string Home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);

    private static readonly string Program = Path.Combine(
        Environment.GetEnvironmentVariable("MULTIDC_CONSUL_TOOLS")
            ?? Path.Combine(Environment.GetEnvironmentVariable("XDG_CACHE_HOME") ?? Path.Combine(Home, ".cache"), "multidc/consul-tools"),
        "bin/consul");

    private readonly int port = TestPorts.Next();
    private RunningProcess? agent;

    internal static string? Missing => File.Exists(Program) ? null : $"{Program} is missing; infra/consul/tools.sh installs it";

    internal Target Target => new RealTarget(new($"http://127.0.0.1:{port}"));

    public async Task InitializeAsync()
    {
        if (Missing is not null)
        {
            return;
        }

        string[] arguments =
        [
            "agent", "-dev", "-node=dc1", "-bind=127.0.0.1", "-client=127.0.0.1", "-log-level=err", "-dns-port=-1", "-grpc-port=-1",
            $"-http-port={port}", $"-server-port={TestPorts.Next()}", $"-serf-lan-port={TestPorts.Next()}",
            $"-serf-wan-port={TestPorts.Next()}", "-hcl=disable_update_check = true", "-hcl=connect { enabled = false }",
        ];
        agent = new TestProcess(Program, arguments).Start();
        await Wait.UntilAsync("Consul knows its own node", LookAsync, static seen => seen == "200 [passing]");

        async Task<string> LookAsync()
        {
            if (agent.HasExited)
            {
                Assert.Fail($"Consul has ended: {agent.All}");
            }

            try
            {
                return (await Target.Api.GetAsync("/v1/health/node/dc1")).Pick("*.Status");
            }
            catch (HttpRequestException exception)
            {
                return exception.Message;
            }
        }
    }

    public async Task DisposeAsync()
    {
        if (agent is not null)
        {
            await agent.DisposeAsync();
        }
    }

    private sealed class RealTarget(Api api) : Target
    {
        public override Api Api => api;

        public override bool IsMultiDc => false;

        // The rows hold also if the query arrives later.
        public override async Task<Task<Answer>> BlockAsync(string target)
        {
            var query = api.GetAsync(target);
            await Task.Delay(100);
            return query;
        }

        public override Task PassAsync(TimeSpan span) => Task.Delay(span);

        // A busy machine can only make it longer.
        public override async Task<bool> LastsAsync(TimeSpan least, TimeSpan most, Func<Task> begin, Func<Task<bool>> hasEnded)
        {
            var watch = Stopwatch.StartNew();
            await begin();
            await Wait.UntilAsync($"the end after {most}", hasEnded, static ended => ended);
            return watch.Elapsed >= least;
        }

        public override Task RunSlowAsync(params Func<Task>[] rows) => Task.WhenAll(rows.Select(static row => row()));
    }
}

internal sealed class RealConsulTheoryAttribute : TheoryAttribute
{
    public RealConsulTheoryAttribute() => Skip = RealConsul.Missing;
}

internal sealed class RealConsulFactAttribute : FactAttribute
{
    public RealConsulFactAttribute() => Skip = RealConsul.Missing;
}
