using MultiDc.CommandLine;
using MultiDc.OrleansProviders.Applications;
using MultiDc.Routing;

namespace MultiDc.Host.Setup;

/// <summary>The certificates of an application's silos and of its web tier, and their settings for each datacenter.</summary>
internal sealed class ApplicationFiles(SetupFolder folder, ApplicationLayout layout, MultiDcTopologyOptions system)
{
    private static readonly string[] ReservedNames = ["ca", "ca-key", SetupFolder.Administrator];

    public bool UsesTls => system.Tls.CaFile.Length > 0;

    private string Certificate => $"{layout.Name}.pem";

    private IEnumerable<string> Datacenters => system.Datacenters.Select(static one => one.Name);

    /// <summary>Finds what would fail later, before the system is changed.</summary>
    /// <exception cref="CommandException">The files cannot be written.</exception>
    public void RequireUsable()
    {
        if (layout.DescribeProblem() is { } problem)
        {
            throw new CommandException(ExitCode.WrongUsage, problem);
        }

        if (!char.IsAsciiLetterOrDigit(layout.Name[0]))
        {
            throw new CommandException(ExitCode.WrongUsage, "the name of an application must begin with a letter or digit");
        }

        if (UsesTls && ReservedNames.Concat(Datacenters).Contains(layout.Name, StringComparer.OrdinalIgnoreCase))
        {
            throw new CommandException(ExitCode.WrongUsage, $"{Certificate} belongs to the system. Give the application another name");
        }

        if (UsesTls && !CanHaveCertificate(layout.Name))
        {
            throw new CommandException(
                ExitCode.DataFolderUnusable,
                $"{folder.PathOf(SetupFolder.Secrets)} has neither ca-key.pem nor {Certificate}, so the application cannot get a "
                + "certificate. Specify the folder of 'multidc init' with --folder");
        }

        var files = Datacenters.SelectMany(datacenter => new[] { FileOf(layout.Name, datacenter), FileOf(layout.WebUser, datacenter) });
        if (files.Where(folder.Has).FirstOrDefault(NamesOtherKeyspaces) is { } outdated)
        {
            throw new CommandException(
                ExitCode.DataFolderUnusable,
                $"{folder.PathOf(outdated)} names other keyspaces. Repeat the options with which it was created, or delete it");
        }
    }

    /// <summary>Returns the silos' settings file of each datacenter.</summary>
    /// <param name="notices">Is told about certificates that the command has not created.</param>
    /// <exception cref="CommandException">A file cannot be written.</exception>
    public IReadOnlyDictionary<string, string> WriteForSilos(TextWriter notices) => Write(layout.Name, Certificate, notices);

    /// <summary>Returns the web tier's settings file of each datacenter. There are none without a certificate for it.</summary>
    /// <inheritdoc cref="WriteForSilos"/>
    public IReadOnlyDictionary<string, string> WriteForWebTier(TextWriter notices)
    {
        if (UsesTls && CanHaveCertificate(layout.WebUser))
        {
            // The keys of a Kubernetes secret cannot contain the user's '@'.
            return Write(layout.WebUser, "web.pem", notices);
        }

        if (UsesTls)
        {
            notices.WriteLine(
                $"multidc: to get settings for a web tier, put a certificate for user {layout.WebUser} in "
                + $"{folder.PathOf(SourceOf(layout.WebUser))}, and repeat this command");
        }

        return new Dictionary<string, string>();
    }

    private static string SourceOf(string user) => $"{SetupFolder.Secrets}/{user}.pem";

    private static string FolderOf(string user, string datacenter) => $"{SetupFolder.Applications}/{user}/{datacenter}";

    private static string FileOf(string user, string datacenter) => $"{FolderOf(user, datacenter)}/multidc.json";

    private bool CanHaveCertificate(string user) => folder.Has(SourceOf(user)) || folder.Certificates.HasAuthority;

    private Dictionary<string, string> Write(string user, string certificate, TextWriter notices)
    {
        if (UsesTls && folder.Has(SourceOf(user)))
        {
            notices.WriteLine($"multidc: the application uses the existing certificate {folder.PathOf(SourceOf(user))}");
        }
        else if (UsesTls)
        {
            folder.Certificates.IssueForClient(user, SetupFolder.CertificateLifetime);
        }

        foreach (var datacenter in Datacenters)
        {
            if (UsesTls)
            {
                Copy(Path.GetFullPath(system.Tls.CaFile), $"{FolderOf(user, datacenter)}/ca.pem", notices);
                Copy(SourceOf(user), $"{FolderOf(user, datacenter)}/{certificate}", notices);
            }

            var settings = SettingsFiles.OfApplication(layout, system, datacenter, UsesTls ? certificate : null);
            folder.Add(FileOf(user, datacenter), () => SetupFolder.TextOf(settings));
        }

        return Datacenters.ToDictionary(static name => name, name => folder.PathOf(FileOf(user, name)));
    }

    private void Copy(string source, string copy, TextWriter notices)
    {
        var text = folder.Read(source);
        folder.Add(copy, () => text);
        if (folder.Read(copy) != text)
        {
            notices.WriteLine($"multidc: warning: {folder.PathOf(copy)} differs from {folder.PathOf(source)}. After a renewal, replace it");
        }
    }

    private bool NamesOtherKeyspaces(string file)
    {
        var section = ConfigurationFile.Read(folder.PathOf(file)).GetSection(ApplicationLayout.Section);
        return ApplicationLayout.Of(layout.Name, section["Keyspace"], section["MembershipKeyspace"], section["ReminderKeyspace"]) != layout;
    }
}
