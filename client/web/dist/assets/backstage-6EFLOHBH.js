import{a,b,c}from"./chunk-ZTJXLZPU.js";import"./chunk-RFFSZG7S.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
