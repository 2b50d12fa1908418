using System.CommandLine;
using MultiDc.Access;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc access grant|revoke|list|token</c></summary>
internal static class AccessCommand
{
    private static readonly Dictionary<string, AccessRight> Rights =
        Enum.GetValues<AccessRight>().ToDictionary(static right => AccessJson.NameOf(right));

    public static Command Create(Surroundings surroundings) => new("access", "Grant, revoke and list the permissions of users.")
    {
        GrantCommand(surroundings),
        RevokeCommand(surroundings),
        ListCommand(surroundings),
        TokenCommand.Create(surroundings),
    };

    private static Command GrantCommand(Surroundings surroundings)
    {
        var user = UserArgument($" '{AccessRole.Everybody}' means every user who has logged in.");
        var right = new Argument<string>("RIGHT")
        {
            Description = "The permission: 'read', 'write' (includes reading) or 'admin' (includes both, and applies only to whole "
                + "keyspaces).",
        };
        right.AcceptOnlyFromAmong([.. Rights.Keys]);
        var keyspace = new Argument<string>("KEYSPACE")
        {
            Description = $"The keyspace, or '{AccessRole.AllKeyspaces}' for all keyspaces. An 'admin' of all keyspaces can also manage "
                + "silos, datacenters and permissions.",
        };
        var prefix = PrefixOption("Limit the permission to keys, locks and semaphores whose names begin with this prefix.");
        var command = new Command(
            "grant",
            "Grant a permission to a user. It replaces the user's existing permission for the same keyspace and prefix.")
        { user, right, keyspace, prefix };
        return command.Connected(surroundings, parsed =>
        {
            // A script's unset variable must not grant the whole keyspace.
            if (parsed.GetValue(prefix) is "")
            {
                throw new CommandException(ExitCode.WrongUsage, "--prefix is empty. Omit it to grant the permission for all keys");
            }

            var role = new AccessRole(
                parsed.GetRequiredValue(user), parsed.GetRequiredValue(keyspace), parsed.GetValue(prefix) ?? "",
                Rights[parsed.GetRequiredValue(right)]);
            if (role.DescribeProblem() is { } problem)
            {
                throw new CommandException(ExitCode.WrongUsage, problem);
            }

            return async (work, cancellationToken) =>
            {
                var reply = await ChangeAsync(work, role.User, grain => grain.GrantAsync(role), cancellationToken).ConfigureAwait(false);
                var exitCode = ExitCodeOf(reply);
                if (exitCode == ExitCode.Done && role.Keyspace != AccessRole.AllKeyspaces
                    && await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false) is { } keyspaces
                    && keyspaces.All(one => one.Name != role.Keyspace))
                {
                    var near = Suggestion.For(role.Keyspace, [.. keyspaces.Select(static one => one.Name)]);
                    surroundings.Error.WriteLine(
                        $"there is no keyspace {Shown.Quoted(role.Keyspace)} yet{near}. The permission takes effect when the keyspace is "
                        + "created");
                }

                return exitCode;
            };
        });
    }

    private static Command RevokeCommand(Surroundings surroundings)
    {
        var user = UserArgument("");
        var keyspace = new Argument<string?>("KEYSPACE")
        {
            Description = "Revoke only the permissions for this keyspace. Default: all of the user's permissions.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var prefix = PrefixOption("Revoke only the permission for exactly this prefix.");
        var command = new Command(
            "revoke",
            "Revoke permissions from a user. Without a keyspace or prefix, also delete the user's tokens. The change reaches all silos "
            + "within a few seconds. Exits with code 8 if the user still has access through other roles, and otherwise with code 1 if "
            + "there was nothing to revoke.")
        { user, keyspace, prefix };
        return command.Connected(surroundings, parsed =>
        {
            var (name, of, exactly) = (parsed.GetRequiredValue(user), parsed.GetValue(keyspace), parsed.GetValue(prefix));
            return async (work, cancellationToken) =>
            {
                var reply = await ChangeAsync(work, name, grain => grain.RevokeAsync(name, of, exactly), cancellationToken)
                    .ConfigureAwait(false);

                // After a mistyped name, the user who was meant still has access.
                return reply is not { Failure: null, Warning: null, HasChanged: false } ? ExitCodeOf(reply) : throw new CommandException(
                    ExitCode.KeyNotFound, $"{Shown.Quoted(name)} has no such permission. 'multidc access list' prints all");
            };
        });
    }

    public static Task<RoleReport> ReadRolesAsync(ClientWork work, CancellationToken cancellationToken) => RequestOf<RoleReport>(
        work, static grain => grain.GetRolesAsync(), static reply => reply.Failure, static failure => new(failure, default, [], []),
        isRead: true).SendAsync(work, cancellationToken);

    private static Command ListCommand(Surroundings surroundings) => new Command("list", "List the permissions of all users.")
        .Connected(surroundings, static _ => async (work, cancellationToken) =>
        {
            var report = await ReadRolesAsync(work, cancellationToken).ConfigureAwait(false);
            if (report.Failure is { } failure)
            {
                throw new CommandException(CommandOutcomes.ExitCodeOf(failure), Outcomes.Describe(failure));
            }

            work.Results.Roles(report);
            return ExitCode.Done;
        });

    /// <summary>A request about users and rights. Any datacenter can answer it.</summary>
    public static GrainRequest<IAccessGrain, TReply> RequestOf<TReply>(
        ClientWork work, Func<IAccessGrain, Task<TReply>> ask, Func<TReply, WriteResult?> failureOf, Func<WriteResult, TReply> failed,
        bool isRead = false)
        where TReply : class => AccessRequest.Of(work.Links, ask, failureOf, failed, isRead);

    private static async Task<OperatorReply> ChangeAsync(
        ClientWork work, string user, Func<IAccessGrain, Task<OperatorReply>> ask, CancellationToken cancellationToken)
    {
        var reply = await RequestOf(work, ask, static reply => reply.Failure, static failure => new(failure, false))
            .SendAsync(work, cancellationToken).ConfigureAwait(false);
        work.Results.RightsChanged(user, reply);
        return reply;
    }

    private static ExitCode ExitCodeOf(OperatorReply reply)
    {
        if (reply.Failure is { } failure)
        {
            return CommandOutcomes.ExitCodeOf(failure);
        }

        return reply.Warning is null ? ExitCode.Done : ExitCode.NeedsMending;
    }

    private static Argument<string> UserArgument(string more) => new("USER")
    {
        Description = $"The user name, which is the common name (CN) in the user's certificate.{more}",
    };

    private static Option<string?> PrefixOption(string description) => new("--prefix") { Description = description, HelpName = "text" };
}

/// <summary><c>multidc whoami</c></summary>
internal static class WhoAmICommand
{
    public static Command Create(Surroundings surroundings) =>
        new Command("whoami", "Show your user name and permissions. Exits with code 3 if the silo rejects your login.")
        .Connected(surroundings, static _ => async (work, cancellationToken) =>
        {
            var (report, failure) = await AccessCommand.RequestOf<Answer>(
                work, static async grain => new(await grain.DescribeCallerAsync().ConfigureAwait(false), null),
                static answer => answer.Failure, static reason => new(null, reason), isRead: true)
                .SendAsync(work, cancellationToken).ConfigureAwait(false);
            if (report is null)
            {
                throw new CommandException(CommandOutcomes.ExitCodeOf(failure!), Outcomes.Describe(failure!));
            }

            work.Results.Caller(report);
            return report.Problem is null ? ExitCode.Done : ExitCode.Rejected;
        });

    private sealed record Answer(CallerReport? Report, WriteResult? Failure);
}
