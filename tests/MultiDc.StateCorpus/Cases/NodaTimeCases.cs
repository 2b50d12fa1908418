using NodaTime;

namespace MultiDc.StateCorpus.Cases;

/// <summary>NodaTime's types, which keep their data in private fields.</summary>
internal static class NodaTimeCases
{
    private static readonly Instant Now = Instant.FromUtc(2027, 1, 2, 9, 0).PlusNanoseconds(1);
    private static readonly LocalDate Day = new(2027, 1, 2);

    public static void AddTo(Corpus corpus)
    {
        corpus.Member("nodatime/Instant", () => Now, v => Print(v - NodaConstants.UnixEpoch), refusable: true);
        corpus.Member("nodatime/Instant-default", () => default(Instant), Print, refusable: true);
        corpus.Member("nodatime/Instant-nullable", () => (Instant?)Now, Print, refusable: true);
        corpus.Member("nodatime/Duration", () => Duration.FromNanoseconds(123456789012), Print, refusable: true);
        corpus.Member("nodatime/LocalDate", () => Day, Print, refusable: true);
        corpus.Member("nodatime/LocalDate-julian", () => Day.WithCalendar(CalendarSystem.Julian), v => $"{v:r}", refusable: true);
        corpus.Member("nodatime/LocalTime", () => new LocalTime(9, 0, 1, 2), v => Print(v.NanosecondOfDay), refusable: true);
        corpus.Member("nodatime/LocalDateTime", () => Day.At(LocalTime.Noon), Print, refusable: true);
        corpus.Member("nodatime/Offset", () => Offset.FromHours(2), Print, refusable: true);
        corpus.Member("nodatime/OffsetDateTime", () => Now.WithOffset(Offset.FromHours(2)), Print, refusable: true);
        corpus.Member("nodatime/ZonedDateTime", () => Now.InZone(DateTimeZoneProviders.Tzdb["Europe/Oslo"]), Print, refusable: true);
        corpus.Member("nodatime/DateTimeZone", () => DateTimeZoneProviders.Tzdb["Europe/Oslo"], Print, refusable: true);
        corpus.Member("nodatime/Period", () => Period.FromMonths(2) + Period.FromHours(1), Print, refusable: true);
        corpus.Member("nodatime/Interval", () => new Interval(Now, Now + Duration.FromDays(1)), Print, refusable: true);
        corpus.Member("nodatime/DateInterval", () => new DateInterval(Day, Day.PlusDays(1)), Print, refusable: true);
        corpus.Member("nodatime/YearMonth", () => new YearMonth(2027, 1), Print, refusable: true);
        corpus.Member("nodatime/AnnualDate", () => new AnnualDate(2, 29), Print, refusable: true);
        corpus.Root("nodatime/Instant", () => Now, Print, refusable: true);
        corpus.Key("nodatime/LocalDate", Day, Print, refusable: true);
        corpus.Untyped("nodatime/Instant", () => Now, Print).MayDiffer = true;
    }
}
