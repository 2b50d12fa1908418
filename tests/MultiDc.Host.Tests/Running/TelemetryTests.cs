using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using MultiDc.CommandLine;

namespace MultiDc.Host.Tests.Running;

[Collection(Alone.Name)]
public sealed class TelemetryTests
{
    [Theory]
    [InlineData(null, null)]
    [InlineData("", null)]
    [InlineData("http://127.0.0.1:4317", "http://127.0.0.1:4317/")]
    [InlineData("https://collector.example.com/v1/traces", "https://collector.example.com/v1/traces")]
    public void A_collector_is_named_by_its_address(string? text, string? address) =>
        Assert.Equal(address, Telemetry.ReadAddress("OTEL", text)?.ToString());

    [Theory]
    [InlineData("127.0.0.1:4317")]
    [InlineData("collector")]
    [InlineData("grpc://127.0.0.1:4317")]
    public void What_is_no_address_ends_the_command(string text)
    {
        var problem = Assert.Throws<CommandException>(() => Telemetry.ReadAddress("OTEL_EXPORTER_OTLP_ENDPOINT", text));
        Assert.Equal(ExitCode.WrongConfiguration, problem.ExitCode);
        Assert.Contains($"OTEL_EXPORTER_OTLP_ENDPOINT is '{text}'", problem.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT", "POST /own/v1/metrics HTTP/1.1")]
    [InlineData("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", "POST /own HTTP/1.1")]
    public async Task The_variables_of_metrics_win_over_those_of_all_signals(string variable, string request)
    {
        using var collector = new TcpListener(IPAddress.Loopback, 0);
        collector.Start();
        using var meter = new Meter("MultiDc");
        meter.CreateObservableGauge("multidc.test", static () => 1);
        using var telemetry = Telemetry.Start(TextWriter.Null, Variables(
            $"{variable}=http://{collector.LocalEndpoint}/own", "OTEL_METRIC_EXPORT_INTERVAL=50", "OTEL_TRACES_EXPORTER=none",
            "OTEL_EXPORTER_OTLP_PROTOCOL=grpc", "OTEL_EXPORTER_OTLP_METRICS_PROTOCOL=http/protobuf",
            "OTEL_EXPORTER_OTLP_HEADERS=tenant=all", "OTEL_EXPORTER_OTLP_METRICS_HEADERS=tenant=metrics"));

        using var connection = await collector.AcceptTcpClientAsync().WaitAsync(TimeSpan.FromMinutes(1));
        collector.Stop();
        using var lines = new StreamReader(connection.GetStream());
        var head = new List<string>();
        while (await lines.ReadLineAsync() is { Length: > 0 } line)
        {
            head.Add(line);
        }

        Assert.Equal(request, head[0]);
        Assert.Contains("tenant: metrics", head);
    }

    [Fact]
    public void A_signal_can_be_turned_off_and_an_unknown_protocol_is_told()
    {
        var variables = Variables(
            "OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:4317", "OTEL_METRICS_EXPORTER=none",
            "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=http/json");
        using var warnings = new StringWriter();
        Assert.Null(Telemetry.Read(variables, "METRICS", warnings));
        Assert.NotNull(Telemetry.Read(variables, "TRACES", warnings));
        Assert.StartsWith("multidc: traces are sent by grpc: ", warnings.ToString(), StringComparison.Ordinal);
    }

    private static IConfiguration Variables(params string[] lines) => new ConfigurationBuilder().AddInMemoryCollection(
        lines.Select(static line => line.Split('=', 2)).Select(static one => KeyValuePair.Create(one[0], (string?)one[1]))).Build();
}
