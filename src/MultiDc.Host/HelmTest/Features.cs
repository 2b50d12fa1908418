namespace MultiDc.Host.HelmTest;

/// <summary>The optional features that the values of the Helm chart turn on. The chart's test.yaml writes this as JSON.</summary>
internal sealed record Features
{
    public bool Backups { get; init; }

    /// <summary>The Consul API of each datacenter.</summary>
    public FeaturePort[] Consul { get; init; } = [];

    public FeaturePort[] Dns { get; init; } = [];

    public string DnsDomain { get; init; } = "consul";

    public FeaturePort[] Metrics { get; init; } = [];

    /// <summary>The folder with the ca.crt, tls.crt and tls.key that Prometheus uses.</summary>
    public string MetricsFolder { get; init; } = "";
}

/// <param name="Host">The name of a Service.</param>
/// <param name="Port">Its port.</param>
/// <param name="ServerName">For metrics, the name that Prometheus expects in the certificate.</param>
internal sealed record FeaturePort(string Host, int Port, string ServerName = "")
{
    public override string ToString() => $"{Host}:{Port}";
}

/// <summary>The result of one attempt to use a feature.</summary>
internal sealed record FeatureResult(bool Works, string Detail);
