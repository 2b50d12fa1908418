using MultiDc.Access;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Applications;
using MultiDc.Ring;

namespace MultiDc.Host.Setup;

/// <summary>Creates the keyspaces of an application, and grants its users the permissions for them.</summary>
internal sealed class ApplicationCreation(ClientWork work, ApplicationLayout layout, TextWriter notices)
{
    private readonly HashSet<string> shown = [];

    /// <exception cref="CommandException">A step has failed. The steps before it are done.</exception>
    public async Task RunAsync(bool grantsPermissions, CancellationToken cancellationToken)
    {
        var ring = await ReadRingAsync(cancellationToken).ConfigureAwait(false);
        await RequireNoOtherDataAsync(ring, cancellationToken).ConfigureAwait(false);
        KeyspaceDescriptor[] keyspaces = [.. layout.DescribeKeyspaces(ring, work.Client)];
        foreach (var keyspace in keyspaces)
        {
            RequireUsable(ring, keyspace);
        }

        if (grantsPermissions)
        {
            await RequireNoAdministratorAsync(cancellationToken).ConfigureAwait(false);
        }

        // The permissions come first, because they need the greater right. A user who lacks it then changes nothing.
        foreach (var role in grantsPermissions ? layout.DescribeRoles() : [])
        {
            await GrantAsync(role, cancellationToken).ConfigureAwait(false);
        }

        foreach (var keyspace in keyspaces.Where(one => !ring.TryGetKeyspace(one.Name, out _)))
        {
            await CreateAsync(keyspace, cancellationToken).ConfigureAwait(false);
        }
    }

    private static void RequireUsable(RingSnapshot ring, KeyspaceDescriptor wanted)
    {
        if (!ring.TryGetKeyspace(wanted.Name, out var found))
        {
            if (ring.DroppedKeyspaces.Any(one => one.Keyspace.Name == wanted.Name))
            {
                throw new CommandException(
                    ExitCode.Rejected,
                    $"keyspace '{wanted.Name}' was dropped. First run 'multidc keyspace restore' or 'multidc keyspace erase'");
            }
        }
        else if (found.HasRegisters || (found.Purpose ?? wanted.Purpose) != wanted.Purpose)
        {
            throw new CommandException(
                ExitCode.Rejected,
                $"keyspace '{wanted.Name}' exists for another purpose. Name another one with --keyspace, --membership-keyspace or "
                + "--reminder-keyspace");
        }
    }

    private static CommandException Fail(WriteResult result) =>
        new(CommandOutcomes.ExitCodeOf(result), $"{Outcomes.Describe(result).TrimEnd('.')}. You can safely repeat this command");

    private async Task<RingSnapshot> ReadRingAsync(CancellationToken cancellationToken)
    {
        // A system that has just started has no ring yet, and only the listing waits for it.
        await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false);
        return await work.Client.GetRingAsync(cancellationToken).ConfigureAwait(false) ?? throw new CommandException(
            ExitCode.Unavailable, "no datacenter returned its keyspaces. A new system needs the silos of all its datacenters to start");
    }

    private async Task RequireNoOtherDataAsync(RingSnapshot ring, CancellationToken cancellationToken)
    {
        try
        {
            var readable = await ReadableKeys.OfAsync(work.Client, cancellationToken).ConfigureAwait(false);
            if (await FindRemindersElsewhereAsync(readable, ring, cancellationToken).ConfigureAwait(false) is { } former)
            {
                throw new CommandException(
                    ExitCode.Rejected,
                    $"application '{layout.Name}' already has reminders in keyspace '{former}'. To keep them, specify --reminder-keyspace "
                    + former);
            }

            string[] onlyForReminders = layout.HasSeparateReminders ? [layout.ReminderKeyspace] : [];
            if (await readable.FindDataElsewhereAsync(ring, layout.Name, [layout.Keyspace], onlyForReminders, cancellationToken)
                .ConfigureAwait(false) is { } other)
            {
                throw new CommandException(
                    ExitCode.Rejected,
                    $"application '{layout.Name}' already has data in keyspace '{other}'. To keep using it, add --keyspace {other}. "
                    + $"See {ApplicationLayout.Guide}");
            }

            // With its permission in that keyspace, the application's own check finds this data.
            const string Shared = ApplicationLayout.DefaultKeyspace;
            if (!layout.UsesDefaultKeyspace && readable.KeyspacesOf(ring, layout.Name).Contains(Shared)
                && await readable.HasDataAsync(Shared, layout.Name, cancellationToken).ConfigureAwait(false))
            {
                await notices.WriteLineAsync(
                    $"multidc: warning: keyspace '{Shared}' has state, reminders or streams of this application. Its silos do not start "
                    + $"unless a provider uses that data, or you delete it, or set {ApplicationLayout.Section}:StartEmpty")
                    .ConfigureAwait(false);
            }

            // The application's own check cannot read these keyspaces. An old table is harmless, so this is only a warning.
            foreach (var keyspace in readable.KeyspacesOf(ring, layout.Name).Except([layout.MembershipKeyspace]))
            {
                if (await readable.HasKeysAsync(keyspace, $"{layout.Prefix}clusters/{{", cancellationToken).ConfigureAwait(false))
                {
                    await notices.WriteLineAsync(
                        $"multidc: warning: keyspace '{keyspace}' has membership tables of this application. To join silos that use them, "
                        + $"specify --membership-keyspace {keyspace}").ConfigureAwait(false);
                }
            }
        }
        catch (MultiDcException failure)
        {
            throw new CommandException(
                ExitCode.Unavailable, $"cannot check whether the application already has data: {failure.Message}", failure);
        }
    }

    private async Task<string?> FindRemindersElsewhereAsync(ReadableKeys readable, RingSnapshot ring, CancellationToken cancellationToken)
    {
        if (layout.HasSeparateReminders
            && await readable.HasRemindersAsync(ring, layout.Keyspace, layout.Name, cancellationToken).ConfigureAwait(false))
        {
            return layout.Keyspace;
        }

        if (await readable.HasRemindersAsync(ring, layout.ReminderKeyspace, layout.Name, cancellationToken).ConfigureAwait(false))
        {
            return null;
        }

        return await readable.FindReminderKeyspaceAsync(ring, layout.Name, [layout.Keyspace], cancellationToken).ConfigureAwait(false);
    }

    // The application would get that user's private key and all its rights.
    private async Task RequireNoAdministratorAsync(CancellationToken cancellationToken)
    {
        var report = await AccessCommand.ReadRolesAsync(work, cancellationToken).ConfigureAwait(false);
        if (report.Failure is { } failure)
        {
            throw Fail(failure);
        }

        if (report.Administrators.Intersect([layout.Name, layout.WebUser]).FirstOrDefault() is { } user)
        {
            throw new CommandException(ExitCode.WrongUsage, $"user '{user}' is an administrator. Give the application another name");
        }
    }

    private async Task GrantAsync(AccessRole role, CancellationToken cancellationToken)
    {
        var reply = await AccessCommand
            .RequestOf<OperatorReply>(work, grain => grain.GrantAsync(role), static reply => reply.Failure, static why => new(why, false))
            .SendAsync(work, cancellationToken).ConfigureAwait(false);
        if (reply.Failure is { } failure)
        {
            throw Fail(failure);
        }
    }

    private async Task CreateAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        if (await work.Client.CreateKeyspaceAsync(keyspace, cancellationToken).ConfigureAwait(false) is not Applied and var failure)
        {
            throw Fail(failure);
        }

        if (await work.Client.GetRingAsync(cancellationToken).ConfigureAwait(false) is not { } ring
            || !ring.TryGetKeyspace(keyspace.Name, out var created))
        {
            return;
        }

        // An absent datacenter would otherwise be reported for each keyspace.
        foreach (var line in KeyspaceCommand.DescribeCreated(created, keyspace.Purpose, work).Where(shown.Add))
        {
            await notices.WriteLineAsync($"multidc: {line}").ConfigureAwait(false);
        }
    }
}
