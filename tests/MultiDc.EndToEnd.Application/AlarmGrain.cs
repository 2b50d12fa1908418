using System.Globalization;

namespace MultiDc.EndToEnd.Application;

internal interface IAlarmGrain : IGrainWithStringKey
{
    Task AddAsync(int number);

    Task<int[]> ReadAsync();
}

/// <summary>Registers a reminder for each number. None of them is due during a test.</summary>
internal sealed class AlarmGrain : Grain, IAlarmGrain, IRemindable
{
    private static readonly TimeSpan Period = TimeSpan.FromDays(1);

    public Task AddAsync(int number) => this.RegisterOrUpdateReminder($"{number}", Period, Period);

    public async Task<int[]> ReadAsync()
    {
        var reminders = await this.GetReminders();
        return [.. reminders.Select(static reminder => int.Parse(reminder.ReminderName, CultureInfo.InvariantCulture))];
    }

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;
}
