import{a,b,c}from"./chunk-KTJ7SK7E.js";import"./chunk-4LGVNLRJ.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
