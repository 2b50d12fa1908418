using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.CommandLine;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace MultiDc.Host;

/// <summary>
/// Sends traces and metrics to a collector of OpenTelemetry, if its standard environment variables name one. OpenTelemetry itself reads the
/// other variables, such as <c>OTEL_TRACES_SAMPLER</c>.
/// </summary>
internal sealed class Telemetry : IDisposable
{
    private const string Exporter = "OTEL_EXPORTER_OTLP_";

    /// <summary>A command does not wait longer for a collector that does not answer.</summary>
    private const int LongestEndMilliseconds = 1000;

    private readonly TracerProvider? traces;
    private readonly MeterProvider? metrics;

    private Telemetry(IConfiguration variables, TextWriter warnings)
    {
        if (Read(variables, "TRACES", warnings) is { } ofTraces)
        {
            traces = Sdk.CreateTracerProviderBuilder().ConfigureServices(ofTraces.AddTo).ConfigureResource(Name).AddSource("MultiDc")
                .AddOtlpExporter(ofTraces.Use).Build();
        }

        if (Read(variables, "METRICS", warnings) is { } ofMetrics)
        {
            metrics = Sdk.CreateMeterProviderBuilder().ConfigureServices(ofMetrics.AddTo).ConfigureResource(Name).AddMeter("MultiDc")
                .AddOtlpExporter(ofMetrics.Use).Build();
        }
    }

    /// <summary>Begins to send, until the answer is disposed of.</summary>
    /// <param name="warnings">Gets a line for a variable that has no effect.</param>
    /// <param name="variables">The environment variables. Null: those of this process.</param>
    public static Telemetry Start(TextWriter warnings, IConfiguration? variables = null) =>
        new(variables ?? new ConfigurationBuilder().AddEnvironmentVariables().Build(), warnings);

    public void Dispose()
    {
        traces?.Shutdown(LongestEndMilliseconds);
        metrics?.Shutdown(LongestEndMilliseconds);
        traces?.Dispose();
        metrics?.Dispose();
    }

    /// <summary>The settings of traces or of metrics. Null if they are not sent.</summary>
    internal static Signal? Read(IConfiguration variables, string signal, TextWriter warnings)
    {
        var own = $"{Exporter}{signal}_";
        var (ofAll, ofSignal) = (AddressIn($"{Exporter}ENDPOINT"), AddressIn($"{own}ENDPOINT"));
        if ((ofSignal ?? ofAll) is null || variables[$"OTEL_{signal}_EXPORTER"] == "none")
        {
            return null;
        }

        // The exporter reads only the variables for all signals. So it gets those of its signal under these names.
        var renamed = variables.AsEnumerable()
            .Where(one => one.Key.StartsWith(own, StringComparison.Ordinal) && !string.IsNullOrEmpty(one.Value))
            .Select(one => KeyValuePair.Create(Exporter + one.Key[own.Length..], one.Value));
        var merged = new ConfigurationBuilder().AddConfiguration(variables).AddInMemoryCollection(renamed).Build();
        if (merged[$"{Exporter}PROTOCOL"]?.Trim() is { Length: > 0 } protocol and not ("grpc" or "http/protobuf"))
        {
            warnings.WriteLine(
                $"multidc: {signal.ToLowerInvariant()} are sent by grpc: {own}PROTOCOL or {Exporter}PROTOCOL is '{protocol}', "
                + "and only grpc and http/protobuf are known");
        }

        return new(merged, ofSignal);

        Uri? AddressIn(string variable) => ReadAddress(variable, variables[variable]);
    }

    // What the environment says comes last, and wins.
    private static void Name(ResourceBuilder resource) => resource.AddService("multidc").AddEnvironmentVariableDetector();

    /// <summary>OpenTelemetry itself ignores an address that it cannot read, and sends to its default.</summary>
    internal static Uri? ReadAddress(string variable, string? text) => text is null or "" ? null
        : Uri.TryCreate(text, UriKind.Absolute, out var address) && address.Scheme is "http" or "https" ? address
        : throw new CommandException(
            ExitCode.WrongConfiguration, $"{variable} is '{text}', which is not an address such as http://127.0.0.1:4317");

    /// <summary>How traces or metrics are sent.</summary>
    /// <param name="Variables">What OpenTelemetry reads instead of the environment.</param>
    /// <param name="Address">The address for this signal alone. Null if there is only that for all.</param>
    internal sealed record Signal(IConfiguration Variables, Uri? Address)
    {
        public void AddTo(IServiceCollection services) => services.AddSingleton(Variables);

        // Once the address is set here, the exporter adds no path to it.
        public void Use(OtlpExporterOptions options)
        {
            if (Address is not null)
            {
                options.Endpoint = Address;
            }
        }
    }
}
