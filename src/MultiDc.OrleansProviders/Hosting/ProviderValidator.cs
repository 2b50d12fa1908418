using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Hosting;

/// <summary>Checks a provider's options before the silo or client starts. It makes no call to MultiDc.</summary>
internal sealed class ProviderValidator(IServiceProvider services, MultiDcProviderOptions options, string title, string name)
    : IConfigurationValidator
{
    public MultiDcProviderOptions Options => options;

    public string Name => name;

    public void ValidateConfiguration()
    {
        var connection = new ProviderConnection(services, options);
        List<string> problems = [.. options.OwnProblems(services, name)];
        try
        {
            if (DescribeApplicationProblem(connection) is { } problem)
            {
                problems.Add(problem);
            }

            if (options.Keyspace is null || !Names.IsKeyspace(options.Keyspace) || Names.IsSystemKeyspace(options.Keyspace))
            {
                problems.Add($"Keyspace is '{options.Keyspace}'. Name a keyspace that is not the system's own: {Names.Rule}.");
            }
            else
            {
                // This also creates the client here, and not in the middle of a grain's turn.
                _ = connection.Keyspace;
            }
        }
        catch (Exception exception) when (exception is InvalidOperationException or ArgumentException or OptionsValidationException)
        {
            problems.Add(exception.Message);
        }

        if (problems.Count > 0)
        {
            throw new OrleansConfigurationException($"The options of MultiDc's {title} are not valid. {string.Join(' ', problems)}");
        }
    }

    private string? DescribeApplicationProblem(ProviderConnection connection) => connection.Application switch
    {
        null when connection.IsConfigured || !IsOnLoopback() =>
            "Application is not set. All keys begin with this name, and clusters with the same name share their data. "
            + "Set the option Application or the setting MultiDc:Application, to the same name in all datacenters.",
        { } given when !ApplicationKeys.IsName(given) =>
            $"Application is '{given}'. Use 1 to {Names.MaxLength} letters, digits, dots, dashes and underscores.",
        _ => null,
    };

    private bool IsOnLoopback() =>
        services.GetService<ILocalSiloDetails>() is not { } silo || IPAddress.IsLoopback(silo.SiloAddress.Endpoint.Address);
}
