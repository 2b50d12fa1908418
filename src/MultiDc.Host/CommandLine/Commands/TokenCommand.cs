using System.Buffers.Text;
using System.CommandLine;
using System.Security.Cryptography;
using System.Text;
using MultiDc.Access;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc access token create|list|revoke</c></summary>
internal static class TokenCommand
{
    // With it, no token looks like an option, and people and scanners recognize one.
    private const string Prefix = "multidc_";
    private const int RandomBytes = 32;

    public static Command Create(Surroundings surroundings) =>
        new("token", "Create, list and revoke the tokens that authenticate clients of the Consul API.")
        {
            CreateCommand(surroundings),
            ListCommand(surroundings),
            RevokeCommand(surroundings),
        };

    private static Command CreateCommand(Surroundings surroundings)
    {
        var user = new Argument<string>("USER")
        {
            Description = "The user whose permissions the token carries. The user does not need a certificate.",
        };
        var command =
            new Command("create",
                "Create a token and print it. The token cannot be shown again, because the silos store only its hash.") { user };
        return command.Connected(surroundings, parsed =>
        {
            var name = parsed.GetRequiredValue(user);
            if ((name == AccessRole.Everybody ? "a token belongs to one user" : AccessRole.DescribeUserProblem(name)) is { } problem)
            {
                throw new CommandException(ExitCode.WrongUsage, problem);
            }

            var id = RandomNumberGenerator.GetHexString(TokenInfo.IdLength, lowercase: true);
            var token = Prefix + Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(RandomBytes));
            var hash = SHA256.HashData(Encoding.UTF8.GetBytes(token));
            return async (work, cancellationToken) =>
            {
                var request = ChangeOf(work, grain => grain.CreateTokenAsync(id, name, hash)) with
                {
                    Advice = $"Nobody knows this token. Remove it with 'multidc access token revoke {id}', and create another one",
                };
                var reply = await request.SendAsync(work, cancellationToken).ConfigureAwait(false);
                work.Results.TokenCreated(id, name, token, reply);
                return reply.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure) : ExitCode.Done;
            };
        });
    }

    private static Command ListCommand(Surroundings surroundings) => new Command("list", "List the id and user of each token.")
        .Connected(surroundings, static _ => async (work, cancellationToken) =>
        {
            var request = RequestOf<TokenReport>(
                work, static grain => grain.GetTokensAsync(), static reply => reply.Failure, static failure => new(failure, []));
            var report = await (request with { IsRead = true }).SendAsync(work, cancellationToken).ConfigureAwait(false);
            if (report.Failure is { } failure)
            {
                throw new CommandException(CommandOutcomes.ExitCodeOf(failure), Outcomes.Describe(failure));
            }

            work.Results.Tokens(report.Tokens);
            return ExitCode.Done;
        });

    private static Command RevokeCommand(Surroundings surroundings)
    {
        var id = new Argument<string>("ID") { Description = "The id of the token, as 'multidc access token list' prints it." };
        var command = new Command("revoke",
            "Revoke a token. All silos reject it within a few seconds. Exits with code 1 if the token does not exist.")
        {
            id,
        };
        return command.Connected(surroundings, parsed =>
        {
            // Do not print or send what is no id, because it may be the token itself.
            var chosen = parsed.GetRequiredValue(id);
            if (!TokenInfo.IsId(chosen))
            {
                throw new CommandException(
                    ExitCode.WrongUsage,
                    $"that is not the id of a token. An id has {TokenInfo.IdLength} characters, and 'multidc access token list' prints it");
            }

            return async (work, cancellationToken) =>
            {
                var reply = await ChangeOf(work, grain => grain.RevokeTokenAsync(chosen))
                    .SendAsync(work, cancellationToken).ConfigureAwait(false);
                work.Results.TokenRevoked(chosen, reply);
                return reply.Failure is { } failure ? CommandOutcomes.ExitCodeOf(failure)
                    : reply.HasChanged ? ExitCode.Done : ExitCode.KeyNotFound;
            };
        });
    }

    private static GrainRequest<ITokenGrain, OperatorReply> ChangeOf(ClientWork work, Func<ITokenGrain, Task<OperatorReply>> ask) =>
        RequestOf(work, ask, static reply => reply.Failure, static failure => new(failure, false));

    private static GrainRequest<ITokenGrain, TReply> RequestOf<TReply>(
        ClientWork work, Func<ITokenGrain, Task<TReply>> ask, Func<TReply, WriteResult?> failureOf, Func<WriteResult, TReply> failed)
        where TReply : class => new(work.Links?.Local ?? default, ask, failureOf, failed);
}
