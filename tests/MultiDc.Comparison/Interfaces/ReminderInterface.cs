namespace MultiDc.Comparison.Interfaces;

[Alias("MultiDc.Comparison.IRemindedGrain")]
internal interface IRemindedGrain : IGrainWithStringKey
{
    /// <summary>Adds or postpones a reminder that is due next month, and returns its name.</summary>
    Task<string> RegisterAsync(string name);

    Task<int> CountAsync();
}

internal sealed class RemindedGrain : Orleans.Grain, IRemindedGrain, IRemindable
{
    private static readonly TimeSpan Month = TimeSpan.FromDays(30);

    public async Task<string> RegisterAsync(string name) => (await this.RegisterOrUpdateReminder(name, Month, Month)).ReminderName;

    public async Task<int> CountAsync() => (await this.GetReminders()).Count;

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;
}

/// <summary>Grains that register and list their reminders, beside Orleans' ADO.NET table.</summary>
internal static class ReminderInterface
{
    public static async Task<List<Load>> PrepareAsync(Stage stage)
    {
        var own = await stage.StartGrainsAsync(typeof(RemindedGrain), static silo => silo.AddMultiDcGrainStorageAsDefault()
            .UseMultiDcReminderService().UseMultiDcGlobalGrains(static global => global.AllApplicationGrains = true));
        var peer = await stage.StartGrainsAsync(typeof(RemindedGrain), silo => silo.UseAdoNetReminderService(options =>
        {
            options.Invariant = "Npgsql";
            options.ConnectionString = stage["postgres"];
        }));
        List<Load> loads = [];
        foreach (var reminders in (int[])[1, 50])
        {
            loads.AddRange(await RegisterAsync(Load.MultiDc, own, reminders));
            loads.AddRange(await RegisterAsync(StateInterface.Postgres, peer, reminders));
        }

        return loads;
    }

    private static async Task<Load[]> RegisterAsync(string system, IGrainFactory factory, int reminders)
    {
        var grains = Enumerable.Range(0, Load.Callers).Select(one => factory.GetGrain<IRemindedGrain>($"{reminders}-{one}")).ToArray();
        foreach (var number in Enumerable.Range(0, reminders))
        {
            await Load.ForEachAsync(Load.Callers, caller => UpdateAsync(caller, number));
        }

        var input = $"{reminders} per grain";
        return
        [
            Load.OfCallers(new("Reminder: update", input), system, Load.Callers, one => UpdateAsync(one, Random.Shared.Next(reminders))),
            Load.OfCallers(new("Reminder: list", input), system, Load.Callers, CountAsync),
        ];

        async Task UpdateAsync(int caller, int number) =>
            Load.Require(await grains[caller].RegisterAsync($"{number}") == $"{number}", "another reminder was registered");

        async Task CountAsync(int caller) => Load.Require(await grains[caller].CountAsync() == reminders, "a list has a wrong length");
    }
}
