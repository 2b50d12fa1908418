using System.Diagnostics;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;

namespace MultiDc.AspireHosting;

/// <summary>A MultiDc silo and the projects that fail with it. Each of them has dashboard commands that act on all.</summary>
internal sealed class Datacenter
{
    private const string ProcessIdProperty = "executable.pid";

    private readonly List<IResource> members = [];

    public Datacenter(string name, IResourceBuilder<ExecutableResource> silo)
    {
        Name = name;
        Silo = silo;
        Add(silo);
    }

    public string Name { get; }

    public IResourceBuilder<ExecutableResource> Silo { get; }

    public bool Contains(IResource resource) => members.Contains(resource);

    public void Add<T>(IResourceBuilder<T> member)
        where T : IResource
    {
        members.Add(member.Resource);
        member.WithCommand("kill-datacenter", $"Kill datacenter {Name}", KillAsync, new CommandOptions
        {
            Description = $"Kills MultiDc and the projects in {Name} without a graceful shutdown, as a power failure would.",
            IconName = "FlashOff",
        });
        member.WithCommand("start-datacenter", $"Start datacenter {Name}", StartAsync, new CommandOptions
        {
            Description = $"Starts MultiDc with its existing data, and the projects in {Name}.",
            IconName = "Flash",
        });
    }

    private static bool HasEnded(ResourceEvent instance) => KnownResourceStates.TerminalStates.Contains(instance.Snapshot.State?.Text);

    private static int? ProcessIdOf(ResourceEvent instance) =>
        instance.Snapshot.Properties.FirstOrDefault(static property => property.Name == ProcessIdProperty)?.Value as int?;

    private static void Kill(int processId)
    {
        try
        {
            // A project runs as a child of "dotnet run".
            using var process = Process.GetProcessById(processId);
            process.Kill(entireProcessTree: true);
        }
        catch (ArgumentException)
        {
            // The process has already exited.
        }
    }

    private async Task<ExecuteCommandResult> KillAsync(ExecuteCommandContext context)
    {
        var instances = await FindInstancesAsync(context).ConfigureAwait(false);
        ResourceEvent[] running = [.. instances.Where(static one => one.Snapshot.State?.Text == KnownResourceStates.Running)];
        if (running.Length == 0)
        {
            return CommandResults.Failure($"Nothing is running in {Name}.");
        }

        if (running.FirstOrDefault(static one => ProcessIdOf(one) is not > 0) is { } unknown)
        {
            return CommandResults.Failure($"Aspire does not report a process ID for '{unknown.Resource.Name}', so nothing was killed.");
        }

        foreach (var instance in running)
        {
            Kill(ProcessIdOf(instance)!.Value);
        }

        return CommandResults.Success();
    }

    private async Task<ExecuteCommandResult> StartAsync(ExecuteCommandContext context)
    {
        var commands = context.Services.GetRequiredService<ResourceCommandService>();
        var instances = await FindInstancesAsync(context).ConfigureAwait(false);
        var results = await Task.WhenAll(instances.Where(HasEnded).Select(
            instance => commands.ExecuteCommandAsync(instance.ResourceId, KnownResourceCommands.StartCommand, context.CancellationToken)))
            .ConfigureAwait(false);
        return results.FirstOrDefault(static result => !result.Success) ?? CommandResults.Success();
    }

    // A watch begins with the current state of every instance, which is the only way to learn the IDs of replicas.
    private async Task<IEnumerable<ResourceEvent>> FindInstancesAsync(ExecuteCommandContext context)
    {
        var expected = members.Sum(static member => member.GetReplicaCount());
        var instances = new Dictionary<string, ResourceEvent>();
        var notifications = context.Services.GetRequiredService<ResourceNotificationService>();
        await foreach (var instance in notifications.WatchAsync(context.CancellationToken).ConfigureAwait(false))
        {
            if (Contains(instance.Resource))
            {
                instances[instance.ResourceId] = instance;
            }

            if (instances.Count >= expected)
            {
                break;
            }
        }

        return instances.Values;
    }
}
