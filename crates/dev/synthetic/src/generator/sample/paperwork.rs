//! What waits on the desks of the sample's bureaus: entries with Chinese titles, and the applications for them.

use muniment_core::LeafIndex;
use muniment_core::v1::record::Body;
use muniment_core::v1::{
    Actor, AuthorisationDenied, AuthorisationGranted, AuthorisationSuspended, CataloguePublished,
    DataRecalled, Item, Leaf, ObjectionRaised, Period, ShareClass, SharingApplied,
};

use super::{DAY_MS, Sample};
use crate::generator::Submission;
use crate::generator::plan::Department;

/// A data set, and the application for it.
struct Matter {
    code: &'static str,
    title: &'static str,
    /// Codes and names, ascending by code.
    items: [(&'static str, &'static str); 3],
    /// Each as the position of its bureau, and the number of its department.
    provider: (usize, usize),
    applicant: (usize, usize),
    purpose: &'static str,
}

const BASIS: &str = "政务数据共享条例";
const GRANTED_DAYS: u64 = 180;
const RECALLED_WITHIN_DAYS: u64 = 20;

/// The first three stay undecided, one for each bureau. The next is refused, and the last two are approved.
const MATTERS: [Matter; 6] = [
    Matter {
        code: "birth-certificates",
        title: "出生医学证明",
        items: [("date", "出生日期"), ("mother", "母亲信息"), ("place", "出生地点")],
        provider: (0, 17),
        applicant: (1, 2),
        purpose: "入学资格审核",
    },
    Matter {
        code: "herb-dealers",
        title: "中药材经营企业名录",
        items: [("address", "经营场所"), ("name", "企业名称"), ("scope", "经营范围")],
        provider: (1, 18),
        applicant: (0, 19),
        purpose: "医保定点审核",
    },
    Matter {
        code: "vessel-permits",
        title: "船舶营业运输证",
        items: [("operator", "经营人"), ("tonnage", "总吨位"), ("vessel", "船名")],
        provider: (2, 13),
        applicant: (1, 11),
        purpose: "排污许可审核",
    },
    Matter {
        code: "marriage-records",
        title: "婚姻登记信息",
        items: [("date", "登记日期"), ("office", "登记机关"), ("status", "婚姻状况")],
        provider: (0, 6),
        applicant: (1, 16),
        purpose: "文旅消费分析",
    },
    Matter {
        code: "property-titles",
        title: "不动产登记信息",
        items: [("address", "坐落"), ("area", "面积"), ("owner", "权利人")],
        provider: (0, 10),
        applicant: (1, 12),
        purpose: "购房资格审核",
    },
    Matter {
        code: "farm-subsidies",
        title: "耕地补贴发放记录",
        items: [("amount", "补贴金额"), ("area", "耕地面积"), ("year", "年度")],
        provider: (1, 15),
        applicant: (0, 8),
        purpose: "补贴资金核对",
    },
];

impl Sample {
    pub(super) async fn fill_paperwork<E>(
        &self,
        submit: &mut impl AsyncFnMut(Vec<Submission>) -> Result<Vec<LeafIndex>, E>,
    ) -> Result<(), E> {
        let [.., refused, suspended, recalled] = &MATTERS;

        submit(MATTERS.iter().map(|matter| self.entry(matter)).collect()).await?;
        let applied = submit(MATTERS.iter().map(|matter| self.application(matter)).collect()).await?;

        let decisions = vec![
            self.refusal(refused, applied[3]),
            self.approval(suspended, applied[4]),
            self.approval(recalled, applied[5]),
        ];
        let decided = submit(decisions).await?;

        let later = vec![
            self.suspension(suspended, decided[1]),
            self.recall(recalled, decided[2]),
            self.objection(suspended),
        ];
        submit(later).await.map(drop)
    }

    /// With fewer than three bureaus, one takes several positions.
    pub(super) fn department(&self, (position, number): (usize, usize)) -> Department {
        Department { city: self.cities[position % self.cities.len()], number }
    }

    fn by_provider(&self, matter: &Matter, body: Body) -> Submission {
        self.traffic.submission(self.department(matter.provider).city, body)
    }

    fn by_applicant(&self, matter: &Matter, body: Body) -> Submission {
        self.traffic.submission(self.department(matter.applicant).city, body)
    }

    fn entry(&self, matter: &Matter) -> Submission {
        let item = |(code, name): (&str, &str)| Item {
            code: code.to_owned(),
            name: name.to_owned(),
            ..Item::default()
        };

        let entry = CataloguePublished {
            data_set: matter.data_set(),
            provider: self.department(matter.provider).identifier(),
            title: matter.title.to_owned(),
            items: matter.items.map(item).into(),
            share_class: ShareClass::Conditional.into(),
            condition: "仅限办理政务服务事项".to_owned(),
            personal_data: true,
            version: 1,
            ..CataloguePublished::default()
        };
        self.by_provider(matter, Body::CataloguePublished(entry))
    }

    const fn granted_period(&self) -> Period {
        let from_ms = self.traffic.options.until.0;
        Period { from_ms, to_ms: from_ms + GRANTED_DAYS * DAY_MS }
    }

    fn application(&self, matter: &Matter) -> Submission {
        let application = SharingApplied {
            applicant: self.department(matter.applicant).identifier(),
            data_sets: vec![matter.data_set()],
            items: matter.wanted_items(),
            basis: BASIS.to_owned(),
            period: Some(self.granted_period()),
            purposes: vec![matter.purpose.to_owned()],
            ..SharingApplied::default()
        };
        self.by_applicant(matter, Body::SharingApplied(application))
    }

    fn refusal(&self, matter: &Matter, application: LeafIndex) -> Submission {
        let denial = AuthorisationDenied {
            application: Some(Leaf { index: application.0 }),
            grantor: self.department(matter.provider).identifier(),
            reason: "该用途不需要个人数据".to_owned(),
        };
        self.by_provider(matter, Body::AuthorisationDenied(denial))
    }

    fn approval(&self, matter: &Matter, application: LeafIndex) -> Submission {
        let grant = AuthorisationGranted {
            application: Some(Leaf { index: application.0 }),
            grantor: self.department(matter.provider).identifier(),
            grantee: self.department(matter.applicant).identifier(),
            data_sets: vec![matter.data_set()],
            items: matter.wanted_items(),
            purposes: vec![matter.purpose.to_owned()],
            legal_basis: BASIS.to_owned(),
            valid: Some(self.granted_period()),
            ..AuthorisationGranted::default()
        };
        self.by_provider(matter, Body::AuthorisationGranted(grant))
    }

    fn suspension(&self, matter: &Matter, grant: LeafIndex) -> Submission {
        let suspension = AuthorisationSuspended {
            authorisation: Some(Leaf { index: grant.0 }),
            effective_ms: 0,
            reason: "数据质量核查期间暂停".to_owned(),
        };
        self.by_provider(matter, Body::AuthorisationSuspended(suspension))
    }

    fn recall(&self, matter: &Matter, grant: LeafIndex) -> Submission {
        let recall = DataRecalled {
            authorisation: Some(Leaf { index: grant.0 }),
            provider: self.department(matter.provider).identifier(),
            due_ms: self.traffic.options.until.0 + RECALLED_WITHIN_DAYS * DAY_MS,
            reason: "上年度数据有误，请销毁副本".to_owned(),
        };
        self.by_provider(matter, Body::DataRecalled(recall))
    }

    fn objection(&self, matter: &Matter) -> Submission {
        let objection = ObjectionRaised {
            data_set: matter.data_set(),
            provider: self.department(matter.provider).identifier(),
            ground: "部分记录缺少面积".to_owned(),
            ..ObjectionRaised::default()
        };

        let system = self.department(matter.applicant).identifier();
        let mut submission = self.by_applicant(matter, Body::ObjectionRaised(objection));
        submission.record.actor = Some(Actor { system, ..Actor::default() });
        submission
    }
}

impl Matter {
    fn data_set(&self) -> String {
        format!("dataset:{}", self.code)
    }

    fn wanted_items(&self) -> Vec<String> {
        self.items[..2].iter().map(|(code, _)| (*code).to_owned()).collect()
    }
}
