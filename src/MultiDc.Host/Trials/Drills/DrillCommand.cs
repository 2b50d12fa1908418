using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.Trials.Drills.Bank;
using MultiDc.Trials.Drills.GlobalGrains;
using MultiDc.Trials.Drills.Gray;
using MultiDc.Trials.Drills.Journey;
using MultiDc.Trials.Drills.Overload;
using MultiDc.Trials.Drills.Retrying;
using MultiDc.Trials.Drills.Shop;
using MultiDc.Trials.Drills.Soak;
using MultiDc.Trials.Drills.Splitting;
using MultiDc.Trials.Drills.Streams;
using MultiDc.Trials.Drills.Watching;

namespace MultiDc.Trials.Drills;

/// <summary><c>multidc drill</c>, with a subcommand for each drill that has options of its own.</summary>
internal static class DrillCommand
{
    private const string UsualScript = "infra/local/local.sh";

    public static Command Create(Surroundings surroundings)
    {
        var script = new Option<FileInfo>("--script")
        {
            Description = "The script that started the datacenters.", DefaultValueFactory = static _ => new(UsualScript),
        };
        var command = new FaultDrill().Create(surroundings, script);
        command.Add(new ShopDrill().Create(surroundings, script));
        command.Add(new OverloadDrill().Create(surroundings, script));
        command.Add(new ChurnDrill().Create(surroundings, script));
        command.Add(new StuckDrill().Create(surroundings, script));
        command.Add(new StormDrill().Create(surroundings, script));
        command.Add(new BankDrill().Create(surroundings, script));
        command.Add(new SplitDrill().Create(surroundings, script));
        command.Add(new GrainsDrill().Create(surroundings, script));
        command.Add(new StreamsDrill().Create(surroundings, script));
        command.Add(new Deadlines.DeadlinesDrill().Create(surroundings, script));
        command.Add(new GrayDrill().Create(surroundings, script));
        command.Add(new SoakDrill().Create(surroundings, script));
        command.Add(JourneyDrill.Create(surroundings));
        return command;
    }
}
