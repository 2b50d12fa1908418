using System.CommandLine;
using MultiDc.CommandLine.Certificates;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc certs init|silo|client|renew-ca|forget-ca</c></summary>
internal static class CertsCommand
{
    private const string Administrator = "admin";
    private const int MaxUserLength = 64; // of a common name

    public static Command Create(Surroundings surroundings) => new("certs", "Create the certificates that silos and clients need for TLS.")
    {
        InitCommand(surroundings),
        SiloCommand(surroundings),
        ClientCommand(surroundings),
        RenewCommand(surroundings),
        ForgetCommand(surroundings),
    };

    private static Command InitCommand(Surroundings surroundings)
    {
        var datacenters = DatacentersArgument();
        return new Command(
            "init",
            "Create a certificate authority (CA) and the first certificates. There is one certificate for the silos of each datacenter, "
            + "and one for an administrator. Nothing changes if the folder already contains a CA.")
        { datacenters }.Writing(surroundings, (parsed, folder, lifetime) =>
        {
            var names = NamesOf(parsed.GetRequiredValue(datacenters));
            return folder.HasAuthority
                ? throw new CommandException(
                    ExitCode.DataFolderUnusable,
                    "the folder has a CA already. Use 'multidc certs silo' for further datacenters, 'certs client' for clients, and "
                    + "'certs renew-ca' for a new CA")
                :
                [
                    .. folder.CreateAuthority(),
                    .. names.Select(name => folder.IssueForSilos(name, lifetime)),
                    folder.IssueForClient(Administrator, lifetime),
                ];
        });
    }

    private static Command SiloCommand(Surroundings surroundings)
    {
        var datacenters = DatacentersArgument();
        return new Command("silo", "Create or renew the silo certificate of each specified datacenter.") { datacenters }
            .Writing(surroundings, (parsed, folder, lifetime) =>
                [.. NamesOf(parsed.GetRequiredValue(datacenters)).Select(name => folder.IssueForSilos(name, lifetime))]);
    }

    private static Command ClientCommand(Surroundings surroundings)
    {
        var user = new Argument<string>("USER") { Description = "The name of a person or an application." };
        return new Command("client", "Create or renew a client certificate.") { user }
            .Writing(surroundings, (parsed, folder, lifetime) => [folder.IssueForClient(UserOf(parsed.GetRequiredValue(user)), lifetime)]);
    }

    private static Command RenewCommand(Surroundings surroundings) => new Command(
        "renew-ca",
        "Start a CA rotation by creating a new CA alongside the current one. First deploy the new ca.pem, which contains both CAs, to all "
        + "silos and clients. Then reissue their certificates, and finally run 'certs forget-ca'.")
        .Writing(surroundings, static (_, folder, _) => folder.CreateAuthority(), issues: false);

    private static Command ForgetCommand(Surroundings surroundings) => new Command(
        "forget-ca",
        "Finish a CA rotation by removing the old CAs from ca.pem. Run this command when all silos and clients have certificates from the "
        + "new CA, and then deploy ca.pem to all of them.")
        .Writing(surroundings, static (_, folder, _) => [folder.ForgetAuthorities()], issues: false);

    private static Command Writing(
        this Command command, Surroundings surroundings,
        Func<ParseResult, CertificateFolder, TimeSpan, IReadOnlyList<CertificateFile>> write, bool issues = true)
    {
        var folder = new Option<string>("--folder", "-f")
        {
            Description = "The folder that contains the certificates.",
            HelpName = "folder",
            DefaultValueFactory = static _ => "certs",
        };
        var days = DurationOption.Create(
            "--days", "How long the certificates of silos and clients are valid.", TimeUnit.Days, 365, 1, 3650);
        command.Add(folder);
        if (issues)
        {
            command.Add(days);
        }

        command.SetAction(parsed =>
        {
            var path = Path.Combine(surroundings.WorkingFolder, parsed.GetRequiredValue(folder));
            var files = write(parsed, new(path, surroundings.Time), TimeSpan.FromDays(issues ? parsed.GetValue(days) : 0));
            var width = files.Max(static file => file.Path.Length);
            foreach (var file in files)
            {
                surroundings.Out.WriteLine($"{file.Path.PadRight(width)}  {file.Purpose}");
            }

            return (int)ExitCode.Done;
        });
        return command;
    }

    private static Argument<string[]> DatacentersArgument() => new("DATACENTER")
    {
        Description = "The names of the datacenters, as in the silos' configuration.",
        Arity = ArgumentArity.OneOrMore,
    };

    // These would replace the files of the CA, or of the administrator.
    private static string NotReserved(string name, params string[] reserved) =>
        reserved.Contains(name, StringComparer.OrdinalIgnoreCase)
            ? throw new CommandException(
                ExitCode.WrongUsage, $"{name}.pem is the name of another file. Create this certificate in another folder")
            : name;

    private static IEnumerable<string> NamesOf(IEnumerable<string> datacenters) =>
    [
        .. datacenters.Select(static name => Names.IsDatacenter(name) ? NotReserved(name, "ca", "ca-key", Administrator)
            : throw new CommandException(ExitCode.WrongUsage, $"{Shown.Quoted(name)} is not a valid datacenter name, as in east")),
    ];

    // It becomes the name of a file, and the common name in the certificate.
    private static string UserOf(string user) =>
        user.Length is > 0 and <= MaxUserLength && char.IsAsciiLetterOrDigit(user[0])
            && user.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_' or '@')
            ? NotReserved(user, "ca", "ca-key")
            : throw new CommandException(
                ExitCode.WrongUsage,
                $"{Shown.Quoted(user)} is not a valid user name: 1 to {MaxUserLength} letters, digits, '.', '-', '_' or '@', beginning "
                    + "with a letter or digit");
}
