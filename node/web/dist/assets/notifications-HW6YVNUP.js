import{a}from"./chunk-FDA2YJKG.js";import"./chunk-7IZFCKN5.js";import"./chunk-2HEQOGC3.js";export{a as notificationsOf};
