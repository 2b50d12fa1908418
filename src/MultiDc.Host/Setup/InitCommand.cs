using System.CommandLine;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using MultiDc.Backup;
using MultiDc.Backup.Stores;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.Server.Replicas.Founding;

namespace MultiDc.Host.Setup;

/// <summary><c>multidc init</c></summary>
internal sealed class InitCommand(Surroundings surroundings)
{
    private const string PlanFile = "init.json";
    private const string FirstRunFile = $"first-run{SetupFolder.UnfinishedSuffix}";
    private const string AdminFile = "admin.json";
    private const string ValuesFile = "values.yaml";
    private const string SiloKeyFile = $"{SetupFolder.Secrets}/silo.key";
    private const string BackupKey = "backup.key";
    private const string MarkerText = "This file lets the silo create a new system. Delete it if the system exists already.\n";
    private const int SiloKeyDigits = 64;

    private const string Description = """
        Write the certificates and configuration of a new system, with TLS and permissions turned on.

        Each datacenter gets a folder for its silo, which you move to that machine. The command contacts no system. It never overwrites a
        file, so you can repeat it after an interruption.
        """;

    private readonly Argument<string> folderName = new("FOLDER")
    {
        Description = "A new or empty folder. Its name becomes the name of the system (MultiDc:ClusterId).",
    };

    private readonly Argument<string[]> datacenters = new("DATACENTER=ADDRESS")
    {
        Description = "The name of each datacenter, and the IP address or DNS name of its silo. The port is 30000 unless you append one.",
        Arity = ArgumentArity.OneOrMore,
    };

    private readonly Option<string?> backupTo = new("--backup-to")
    {
        Description = "Turn on continuous, encrypted backups to a folder that all silos share, or to an s3:// or azure:// address.",
        HelpName = "address",
    };

    private readonly Option<string?> helm = new("--helm")
    {
        Description = $"Also write {ValuesFile} for the Helm chart, with this image. Each datacenter is a Kubernetes cluster, unless you "
            + "specify --zones.",
        HelpName = "image:tag",
    };

    private readonly Option<string?> zones = new("--zones")
    {
        Description = "With --helm: the zone of each datacenter in one Kubernetes cluster. The addresses are then those of the chart's "
            + "Services, such as multidc-east.default.svc.",
        HelpName = "zone,zone...",
    };

    public Command Create()
    {
        var command = new Command("init", Description) { folderName, datacenters, backupTo, helm, zones };
        command.SetAction(Run);
        return command;
    }

    private static void AddSecrets(SetupFolder folder, SystemPlan plan)
    {
        if (!folder.Certificates.HasAuthority && !HasCertificate(plan.Datacenters[0].Name))
        {
            folder.Certificates.CreateAuthority();
        }

        foreach (var datacenter in plan.Datacenters.Where(one => !HasCertificate(one.Name)))
        {
            folder.Certificates.IssueForSilos(datacenter.Name, SetupFolder.CertificateLifetime);
        }

        if (!HasCertificate(SetupFolder.Administrator))
        {
            folder.Certificates.IssueForClient(SetupFolder.Administrator, SetupFolder.CertificateLifetime);
        }

        folder.Add(SiloKeyFile, static () => RandomNumberGenerator.GetHexString(SiloKeyDigits, lowercase: true));
        if (plan.BackupTo is not null)
        {
            folder.Add(
                $"{SetupFolder.Secrets}/{BackupKey}",
                static () => RandomNumberGenerator.GetHexString(2 * ObjectCodec.KeyBytes, lowercase: true) + "\n");
        }

        bool HasCertificate(string name) => folder.Has($"{SetupFolder.Secrets}/{name}.pem");
    }

    private static void AddSilo(SetupFolder folder, SystemPlan plan, PlannedDatacenter own, bool isFirstRun)
    {
        folder.AddCopy($"{own.Name}/ca.pem", "ca.pem");
        folder.AddCopy($"{own.Name}/silo.pem", $"{own.Name}.pem");
        if (plan.BackupTo is not null)
        {
            folder.AddCopy($"{own.Name}/{BackupKey}", BackupKey);
        }

        if (isFirstRun)
        {
            folder.Add($"{own.Name}/{SettingsFiles.DataFolder}/{BootstrapMarker.FileName}", static () => MarkerText);
        }

        folder.Add($"{own.Name}/appsettings.json", () => SetupFolder.TextOf(SettingsFiles.OfSilo(plan, own, folder.Read(SiloKeyFile))));
    }

    // Null if the folder is that of the same plan. An editor or Git may have changed the file's layout.
    private static string? DescribeOtherContent(SetupFolder folder, JsonObject wanted)
    {
        if (!folder.Has(PlanFile))
        {
            return "is not an empty folder";
        }

        try
        {
            var lenient = new JsonDocumentOptions { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };
            var stored = JsonNode.Parse(folder.Read(PlanFile), null, lenient) as JsonObject ?? [];
            string[] differences =
            [
                .. wanted.Where(one => !JsonNode.DeepEquals(stored[one.Key], one.Value))
                    .Select(one => $"{one.Key} is {Show(stored[one.Key])} instead of {Show(one.Value)}"),
            ];
            var listed = string.Join(", and ", differences);
            return differences is [] ? null : $"contains a system with other settings (in {PlanFile}, {listed})";
        }
        catch (Exception exception) when (exception is JsonException or ArgumentException)
        {
            return $"has an {PlanFile} that cannot be read ({exception.Message})";
        }

        static string Show(JsonNode? value) => value?.ToJsonString() ?? "not set";
    }

    // The operator may have turned the file into any form of YAML.
    private static bool NamesImage(string values, string image)
    {
        var words = values.Split([' ', '\t', '\r', '\n', '"', '\'', ',', '{', '}']);
        var colon = image.LastIndexOf(':');
        return words.Contains(image[..colon]) && words.Contains(image[(colon + 1)..]);
    }

    private static CommandException Wrong(string problem) => new(ExitCode.WrongUsage, problem);

    private int Run(ParseResult parsed)
    {
        var given = parsed.GetRequiredValue(folderName);
        var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Combine(surroundings.WorkingFolder, given)));
        var plan = ReadPlan(parsed, Path.GetFileName(path));
        var values = ReadChartValues(parsed, plan);
        var folder = new SetupFolder(path, surroundings.Time);
        var record = SettingsFiles.OfPlan(plan);
        if (!folder.IsEmpty && DescribeOtherContent(folder, record) is { } content)
        {
            throw new CommandException(ExitCode.DataFolderUnusable, $"{path} {content}, so nothing was changed. Choose another folder");
        }

        // An existing file is never replaced, so another image would be ignored.
        if (values is not null && folder.Has(ValuesFile) && !NamesImage(folder.Read(ValuesFile), parsed.GetValue(helm)!))
        {
            throw new CommandException(
                ExitCode.DataFolderUnusable,
                $"{folder.PathOf(ValuesFile)} names another image, so nothing was changed. Edit the file, or delete it to write it again");
        }

        // Only the first run may write a CA or bootstrap markers. Any file may have been moved away since, so a missing one tells nothing.
        if (folder.IsEmpty)
        {
            folder.Add(FirstRunFile, static () => "");
        }

        var isFirstRun = folder.Has(FirstRunFile);
        folder.Add(PlanFile, () => SetupFolder.TextOf(record));
        if (isFirstRun)
        {
            AddSecrets(folder, plan);
        }

        foreach (var datacenter in plan.Datacenters)
        {
            AddSilo(folder, plan, datacenter, isFirstRun);
        }

        folder.Remove(FirstRunFile);
        folder.Add(AdminFile, () => SetupFolder.TextOf(SettingsFiles.OfAdministrator(plan)));
        if (values is not null)
        {
            folder.Add(ValuesFile, () => values);
        }

        Explain(given, plan, hasValues: values is not null);
        return (int)ExitCode.Done;
    }

    private SystemPlan ReadPlan(ParseResult parsed, string name)
    {
        if (name.Length == 0 || name.Contains('='))
        {
            throw Wrong("name the folder first, as in 'multidc init prod east=10.1.0.5 west=10.2.0.5 north=10.3.0.5'");
        }

        var plan = new SystemPlan(name, [.. parsed.GetRequiredValue(datacenters).Select(PlannedDatacenter.Parse)], ReadBackupTo(parsed));
        return plan.DescribeProblem() is { } problem ? throw Wrong(problem) : plan;
    }

    private string? ReadBackupTo(ParseResult parsed)
    {
        if (parsed.GetValue(backupTo) is not { } text)
        {
            return null;
        }

        try
        {
            return BackupAddress.Parse(text).IsFolder ? Path.GetFullPath(Path.Combine(surroundings.WorkingFolder, text)) : text;
        }
        catch (BackupException exception)
        {
            throw Wrong($"--backup-to: {exception.Message}");
        }
    }

    private string? ReadChartValues(ParseResult parsed, SystemPlan plan)
    {
        var given = (parsed.GetValue(zones) ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        if (parsed.GetValue(helm) is not { } image)
        {
            return given.Length == 0 ? null : throw Wrong("--zones requires --helm");
        }

        var colon = image.LastIndexOf(':');
        if (colon <= Math.Max(0, image.LastIndexOf('/')) || colon == image.Length - 1)
        {
            throw Wrong("--helm takes an image with its tag, such as example/multidc:0.7.0");
        }

        if (given.Length > 0 && given.Length != plan.Datacenters.Count)
        {
            throw Wrong($"--zones must list one zone for each of the {plan.Datacenters.Count} datacenters, in their order");
        }

        if (plan.BackupTo is { } address && !BackupAddress.IsUrl(address))
        {
            throw Wrong("with --helm, --backup-to takes an s3:// or azure:// address. For a volume, set backup.existingClaim afterwards");
        }

        return SetupFolder.TextOf(SettingsFiles.OfChart(plan, image[..colon], image[(colon + 1)..], given));
    }

    private void Explain(string folder, SystemPlan plan, bool hasValues)
    {
        var output = surroundings.Out;
        output.WriteLine($"Keep {At(SetupFolder.Secrets)} in a safe place, away from the silos. It has the CA's key and other secrets.");
        if (hasValues)
        {
            output.WriteLine($"To install {At(ValuesFile)}, follow docs/operate/kubernetes.md#generate-the-values.");
        }
        else
        {
            output.WriteLine("Move each datacenter's folder to its machine, and start its silo there:");
            foreach (var datacenter in plan.Datacenters)
            {
                output.WriteLine($"  multidc run --config {At(datacenter.Name, "appsettings.json")}");
            }
        }

        output.WriteLine("Then prepare the system for your application:");
        output.WriteLine($"  multidc app create NAME --config {At(AdminFile)}");

        string At(params string[] parts) => Shown.Argument(Path.Combine([folder, .. parts]));
    }
}
