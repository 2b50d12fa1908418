using System.Collections.Immutable;
using System.ComponentModel;

namespace MultiDc.Grains;

/// <summary>
/// Reports which system a gateway belongs to, from the silo that a call reaches first.
/// </summary>
[Alias("MultiDc.ISystemGrain")]
internal interface ISystemGrain : IGrainWithStringKey
{
    /// <summary>Returns immediately.</summary>
    [Alias("Describe")]
    Task<SystemDescription> DescribeAsync();
}

/// <summary>The system, as one silo knows it.</summary>
/// <param name="ClusterId">Its name.</param>
/// <param name="Datacenters">All its datacenters, in the order of the silo's options.</param>
/// <param name="Reached">
/// The datacenters that the silo reaches now, including its own. Calls to their replicas can go through <see cref="IReplicaRelayGrain"/>.
/// </param>
[GenerateSerializer, Immutable, Alias("MultiDc.SystemDescription")]
internal sealed record SystemDescription(
    [property: Id(0)] string ClusterId,
    [property: Id(1)] ImmutableArray<DatacenterId> Datacenters,
    [property: Id(2)] ImmutableArray<DatacenterId> Reached)
{
    /// <summary>How the datacenter is insecure. Null if none of its silos has <c>MultiDc:Insecure</c>.</summary>
    [Id(3)]
    public string? Open { get; init; }

    /// <summary>How the silos of the datacenter protect it, as far as they have told this one.</summary>
    [Id(4)]
    public ImmutableArray<SiloSecurity> Silos { get; init; } = [];

    /// <summary>The silo's <c>MultiDc:PreferredLeaderDatacenters</c>.</summary>
    [Id(11)]
    public ImmutableArray<DatacenterId> PreferredLeaders { get; init; } = [];

    /// <summary>The silo's <c>MultiDc:RefuseForeignRestores</c>.</summary>
    [Id(15)]
    public bool RefusesForeignRestores { get; init; }

    /// <summary>The silo's <see cref="SiloProtocol.Current"/>.</summary>
    [Id(9)]
    internal int Protocol { get; init; }

    /// <summary>The silo's <see cref="SiloProtocol.Minimum"/>. Zero from release 0.6.0.</summary>
    [Id(19)]
    internal int MinProtocol { get; init; }

    /// <summary>True if clients may call <see cref="IBundleGrain"/> through any gateway of the silo's cluster.</summary>
    [Id(10)]
    internal bool TakesBundles { get; init; }

    /// <summary>The datacenters whose <c>SiloKey</c> differs from the silo's.</summary>
    [Id(12)]
    internal DatacenterId[]? WithOtherKey { get; init; }

    /// <summary>How little CPU time the silo gets. Null if it gets enough.</summary>
    [Id(13)]
    internal string? Starvation { get; init; }

    /// <summary>The datacenters whose links keep stalling, which makes this one a poor relay.</summary>
    [Id(14)]
    internal DatacenterId[]? Unsteady { get; init; }

    /// <summary>The <see cref="Ring.RingSnapshot.Founding"/>. Zero until the silo knows its ring.</summary>
    [Id(16)]
    internal ulong Identity { get; init; }

    /// <summary>True if every gateway of the silo's cluster answers link probes.</summary>
    [Id(17)]
    internal bool AnswersProbes { get; init; }

    /// <summary>The datacenters of a stretched cluster that have no silo now.</summary>
    [Id(18)]
    internal DatacenterId[]? WithoutSilos { get; init; }
}

/// <summary>How a silo protects the system. Silos should not differ in it, except while an operator changes it.</summary>
/// <param name="Silo">The silo's name.</param>
/// <param name="Access">Its <c>MultiDc:Access:Mode</c>.</param>
/// <param name="Tls">Its <c>MultiDc:Tls:Mode</c>, or <c>Off</c>. Empty if TLS is on and the mode is not set.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SiloSecurity")]
internal sealed record SiloSecurity([property: Id(0)] string Silo, [property: Id(1)] string Access, [property: Id(2)] string Tls)
{
    /// <summary><see cref="Tls"/>, with the default mode in place of an empty value.</summary>
    internal string TlsMode => Tls is "" ? "Require" : Tls;
}
