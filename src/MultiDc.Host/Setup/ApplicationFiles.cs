using MultiDc.CommandLine;
using MultiDc.OrleansProviders.Applications;
using MultiDc.Routing;

namespace MultiDc.Host.Setup;

/// <summary>The certificate of an application, and its settings for each datacenter.</summary>
internal sealed class ApplicationFiles(SetupFolder folder, ApplicationLayout layout, MultiDcTopologyOptions system)
{
    private static readonly string[] ReservedNames = ["ca", "ca-key", SetupFolder.Administrator];

    public bool UsesTls => system.Tls.CaFile.Length > 0;

    private string Certificate => $"{layout.Name}.pem";

    private string Source => $"{SetupFolder.Secrets}/{Certificate}";

    private bool HasCertificate => folder.Has(Source);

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

        if (UsesTls && !HasCertificate && !folder.Certificates.HasAuthority)
        {
            throw new CommandException(
                ExitCode.DataFolderUnusable,
                $"{folder.PathOf(SetupFolder.Secrets)} has neither ca-key.pem nor {Certificate}, so the application cannot get a "
                + "certificate. Specify the folder of 'multidc init' with --folder");
        }

        if (Datacenters.Select(FileOf).Where(folder.Has).FirstOrDefault(NamesOtherKeyspaces) is { } outdated)
        {
            throw new CommandException(
                ExitCode.DataFolderUnusable,
                $"{folder.PathOf(outdated)} names other keyspaces. Repeat the options with which it was created, or delete it");
        }
    }

    /// <summary>Returns the settings file of each datacenter.</summary>
    /// <param name="notices">Is told about certificates that the command has not created.</param>
    /// <exception cref="CommandException">A file cannot be written.</exception>
    public IReadOnlyDictionary<string, string> Write(TextWriter notices)
    {
        if (UsesTls && HasCertificate)
        {
            notices.WriteLine($"multidc: the application uses the existing certificate {folder.PathOf(Source)}");
        }
        else if (UsesTls)
        {
            folder.Certificates.IssueForClient(layout.Name, SetupFolder.CertificateLifetime);
        }

        foreach (var datacenter in Datacenters)
        {
            if (UsesTls)
            {
                Copy(Path.GetFullPath(system.Tls.CaFile), $"{FolderOf(datacenter)}/ca.pem", notices);
                Copy(Source, $"{FolderOf(datacenter)}/{Certificate}", notices);
            }

            folder.Add(FileOf(datacenter), () => SetupFolder.TextOf(SettingsFiles.OfApplication(layout, system, datacenter, UsesTls)));
        }

        return Datacenters.ToDictionary(static name => name, name => folder.PathOf(FileOf(name)));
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

    private string FolderOf(string datacenter) => $"{SetupFolder.Applications}/{layout.Name}/{datacenter}";

    private string FileOf(string datacenter) => $"{FolderOf(datacenter)}/multidc.json";
}
