using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using MultiDc.Routing;
using MultiDc.Routing.Settings;

namespace MultiDc.Client.Hosting;

/// <summary>Decides which part of a configuration describes a client.</summary>
/// <remarks>Each method throws <see cref="OptionsValidationException"/> if that part is missing, or cannot be read.</remarks>
internal static class ClientConfiguration
{
    /// <summary>The name of the connection string that counts if no name is given.</summary>
    public const string DefaultName = "multidc";

    private const string Section = "MultiDc";
    private const string Strings = "ConnectionStrings";

    /// <summary>The section <c>MultiDc</c> and the code. If they name no datacenter: the default string, or else the local silo.</summary>
    public static MultiDcClientOptions OfDefault(IConfiguration configuration, Action<MultiDcClientOptions>? configure)
    {
        // Only if this configuration names the file. The environment's file is for hosts, and this may be a configuration of its own.
        if (configuration[SettingsFile.Setting] is { Length: > 0 } file)
        {
            SettingsFile.Import(file, configuration);
        }

        var options = new MultiDcClientOptions();
        options.Ignored = ClientSection.Bind(configuration, options);
        LastWord.Configure(options, configure);
        var text = configuration.GetSection($"{Strings}:{DefaultName}");
        if (options.Datacenters.Count > 0)
        {
            if (LooksMeant(text))
            {
                options.Ignored = [.. options.Ignored, $"{Strings}:{DefaultName} has no effect, because Datacenters is set"];
            }
        }
        else if (text.Exists())
        {
            return OfName(configuration, DefaultName, configure);
        }
        else
        {
            // Whoever has tried to name a system must not get the local silo instead.
            options.Ignored = [.. options.Ignored, .. FindNearMisses(configuration)];
            if (options is { Datacenter: "", ClusterId: MultiDcTopologyOptions.DefaultClusterId, Ignored.Count: 0 })
            {
                ConnectionString.Apply(LocalPlayground.FindSystem(), options);
                options.IsLocalByDefault = true;
            }
        }

        options.IdleSecurity = [.. ClientSection.FindIdleSecurity(configuration, options.Tls)];
        return options;
    }

    /// <summary>The section <c>MultiDc</c>, then the connection string with this name, then the code.</summary>
    public static MultiDcClientOptions OfName(IConfiguration configuration, string name, Action<MultiDcClientOptions>? configure)
    {
        var options = new MultiDcClientOptions();
        options.Ignored = ClientSection.Bind(configuration, options);
        ApplyNamed(configuration, name, options);
        LastWord.Configure(options, configure);
        options.IdleSecurity = [.. ClientSection.FindIdleSecurity(configuration, options.Tls)];
        return options;
    }

    /// <summary>Only the connection string with this name. The section <c>MultiDc</c> may describe another system.</summary>
    public static MultiDcClientOptions OfNameAlone(IConfiguration configuration, string name)
    {
        var options = new MultiDcClientOptions();
        ApplyNamed(configuration, name, options);
        return options;
    }

    /// <summary>A section that has the settings of the section <c>MultiDc</c>, or a connection string as its value.</summary>
    public static MultiDcClientOptions OfSection(IConfigurationSection section)
    {
        var options = new MultiDcClientOptions();
        if (!section.Exists())
        {
            throw MultiDcClientServices.Invalid($"the configuration has no section '{section.Path}'");
        }

        if (!section.GetChildren().Any())
        {
            ConnectionString.Apply(section.Value, options, section.Path);
            return options;
        }

        // Strict, so that a misspelled setting of TLS does not leave the client without protection.
        if (SettingsSection.Ignored(section, typeof(MultiDcClientOptions), ClientSection.SettingsOfSilos) is [_, ..] mistakes)
        {
            throw MultiDcClientServices.Invalid([.. mistakes]);
        }

        ClientSection.BindValues(section, options);
        return options;
    }

    private static void ApplyNamed(IConfiguration configuration, string name, MultiDcClientOptions options)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (name.AsSpan().ContainsAny("=;@") || TopologyValidation.TryParseGateway(name, out _, out _))
        {
            throw MultiDcClientServices.Invalid($"the name of a connection string is expected, and not the string. Put it into {Strings}");
        }

        if (configuration.GetConnectionString(name) is not { } text)
        {
            string[] known = [.. configuration.GetSection(Strings).GetChildren().Select(static one => one.Key)];
            var hint = known.Length == 0 ? "" : $" (did you mean {Spelling.Nearest(name, known)}?)";
            throw MultiDcClientServices.Invalid(
                $"the configuration has no {Strings}:{name}{hint}. For the local silo, set it to {ConnectionString.LocalSilo}");
        }

        ConnectionString.Apply(text, options, $"{Strings}:{name}");
    }

    private static IEnumerable<string> FindNearMisses(IConfiguration configuration)
    {
        var sections = configuration.GetChildren()
            .Where(static one => IsNear(one.Key, Section))
            .Where(static one => one.Value is { Length: > 0 } || !Section.Equals(one.Key, StringComparison.OrdinalIgnoreCase))
            .Select(static one => $"{one.Path} has no effect. Use the section {Section}, or {Strings}:{DefaultName}");
        var strings = configuration.GetChildren().Where(static one => IsNear(one.Key, Strings))
            .SelectMany(static one => one.GetChildren())
            .Where(static one => IsNear(one.Key, DefaultName) || LooksMeant(one))
            .Select(static one => $"{one.Path} is not used for this client. Give its name, or call it {Strings}:{DefaultName}");
        return sections.Concat(strings);
    }

    private static bool LooksMeant(IConfigurationSection text) => ConnectionString.LooksLikeOurs(text.Value);

    private static bool IsNear(string name, string meant) => Spelling.DistanceOf(name.ToUpperInvariant(), meant.ToUpperInvariant()) <= 2;
}
