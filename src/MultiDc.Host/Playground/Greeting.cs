namespace MultiDc.Host.Playground;

/// <summary>What a playground prints when it is ready. Pure.</summary>
/// <param name="ports">Its ports.</param>
/// <param name="isFound">True if programs without configuration find it.</param>
/// <param name="isWindows">True for the commands of PowerShell.</param>
/// <param name="variableOf">Reads an environment variable.</param>
internal sealed class Greeting(PlaygroundPorts ports, bool isFound, bool isWindows, Func<string, string?> variableOf)
{
    // For the commands, and for applications.
    private static readonly string[] Addresses = ["MULTIDC_CONNECTION", "ConnectionStrings__multidc"];

    // With these, the commands below would go to another system, or fail.
    private static readonly string[] OfOtherSystems = [.. Addresses, "MULTIDC_CONFIG", "MULTIDC_CA", "MULTIDC_IDENTITY"];

    public string Write(string folder, bool hasDns = true)
    {
        var (console, consul) = (PlaygroundPorts.UrlOf(ports.Console), PlaygroundPorts.UrlOf(ports.Consul));
        string[] commands =
        [
            .. OfOtherSystems.Where(name => !string.IsNullOrEmpty(variableOf(name)))
                .Select(name => $"{(isWindows ? "Remove-Item env:" : "unset ")}{name}  # it is meant for another system"),
            .. Addresses.Where(_ => !isFound).Select(name => $"{(isWindows ? "$env:" : "export ")}{name}='{ports.ConnectionString}'"),
            "multidc put greeting hello",
            "multidc get greeting",
            "multidc status",
            $"curl {consul}/v1/catalog/services",
        ];
        return $"""

            console            {console}
            Consul's API       {consul}
            DNS                {(hasDns ? $"{PlaygroundPorts.At(ports.Dns)}" : "off")}
            connection string  {ports.ConnectionString}
            data and logs      {folder}

            Open the console, start the load, and kill a datacenter. Or try this in another terminal:
              {string.Join($"{Environment.NewLine}  ", commands)}

            The playground is ready. Ctrl-C ends it, and deletes its data.
            """;
    }
}
