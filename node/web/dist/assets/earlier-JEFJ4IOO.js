import{a,b}from"./chunk-UABPFEKG.js";import"./chunk-YLA2UYEE.js";import"./chunk-DNWRPZYD.js";export{b as Earlier,a as Missed};
