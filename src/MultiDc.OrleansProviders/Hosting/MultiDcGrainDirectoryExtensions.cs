using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GrainDirectories;
using MultiDc.OrleansProviders.Hosting;
using Orleans.Configuration;
using Orleans.GrainDirectory;
using Orleans.Runtime.Hosting;

namespace Orleans.Hosting;

/// <summary>Adds a grain directory in MultiDc to a silo.</summary>
public static class MultiDcGrainDirectoryExtensions
{
    /// <summary>Registers the activations of all grains in MultiDc, unless they name another directory.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the silo must host MultiDc with <c>UseMultiDc</c>, or have a connection to MultiDc, such as the connection string
    /// <c>ConnectionStrings:multidc</c>. The keyspace must exist. Outside development, set <c>MultiDc:Application</c> to the same name in
    /// all clusters.
    /// </para>
    /// <para>
    /// Defaults: the keyspace <c>default</c>, which grain state uses too. Choose the keyspace of membership instead, so that restoring
    /// grain state does not bring back outdated entries.
    /// </para>
    /// </remarks>
    /// <example>
    /// <code>
    /// builder.UseOrleans(silo => silo.UseMultiDcGrainDirectoryAsDefault(options => options.Keyspace = "shop-cluster"));
    /// </code>
    /// </example>
    public static ISiloBuilder UseMultiDcGrainDirectoryAsDefault(this ISiloBuilder builder) =>
        builder.UseMultiDcGrainDirectoryAsDefault(static (MultiDcGrainDirectoryOptions _) => { });

    /// <inheritdoc cref="UseMultiDcGrainDirectoryAsDefault(ISiloBuilder)"/>
    public static ISiloBuilder UseMultiDcGrainDirectoryAsDefault(
        this ISiloBuilder builder, Action<MultiDcGrainDirectoryOptions> configureOptions) =>
        builder.UseMultiDcGrainDirectoryAsDefault(options => options.Configure(configureOptions));

    /// <inheritdoc cref="UseMultiDcGrainDirectoryAsDefault(ISiloBuilder)"/>
    public static ISiloBuilder UseMultiDcGrainDirectoryAsDefault(
        this ISiloBuilder builder, Action<OptionsBuilder<MultiDcGrainDirectoryOptions>> configureOptions) =>
        builder.AddMultiDcGrainDirectory(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY, configureOptions);

    /// <summary>Adds a directory in MultiDc for the grains that name it in their <see cref="GrainDirectoryAttribute"/>.</summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: the silo must host MultiDc with <c>UseMultiDc</c>, or have a connection to MultiDc, such as the connection string
    /// <c>ConnectionStrings:multidc</c>. The keyspace must exist. Outside development, set <c>MultiDc:Application</c> to the same name in
    /// all clusters.
    /// </para>
    /// <para>
    /// Defaults: the keyspace <c>default</c>, which grain state uses too. Choose the keyspace of membership instead, so that restoring
    /// grain state does not bring back outdated entries.
    /// </para>
    /// </remarks>
    /// <example>
    /// <code>
    /// // For grain classes with [GrainDirectory("carts")].
    /// builder.UseOrleans(silo => silo.AddMultiDcGrainDirectory("carts", options => options.Keyspace = "shop-cluster"));
    /// </code>
    /// </example>
    public static ISiloBuilder AddMultiDcGrainDirectory(this ISiloBuilder builder, string name) =>
        builder.AddMultiDcGrainDirectory(name, static (MultiDcGrainDirectoryOptions _) => { });

    /// <inheritdoc cref="AddMultiDcGrainDirectory(ISiloBuilder, string)"/>
    public static ISiloBuilder AddMultiDcGrainDirectory(
        this ISiloBuilder builder, string name, Action<MultiDcGrainDirectoryOptions> configureOptions) =>
        builder.AddMultiDcGrainDirectory(name, options => options.Configure(configureOptions));

    /// <inheritdoc cref="AddMultiDcGrainDirectory(ISiloBuilder, string)"/>
    public static ISiloBuilder AddMultiDcGrainDirectory(
        this ISiloBuilder builder, string name, Action<OptionsBuilder<MultiDcGrainDirectoryOptions>> configureOptions)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        builder.Services.AddProvider($"grain directory '{name}'", name, configureOptions);
        builder.Services.ConfigureNamedOptionForLogging<MultiDcGrainDirectoryOptions>(name);
        builder.Services.AddOrderedDeactivation();
        return builder.AddGrainDirectory(
            name, static (provider, name) => new MultiDcGrainDirectory(provider, provider.OptionsOf<MultiDcGrainDirectoryOptions>(name)));
    }
}
